package doctor

// Translation holds the texts of a finding in another language. Title is a general version of Finding.What, without
// the names and numbers that were found in this database.
type Translation struct{ Title, Why, Do string }

// InChinese translates a finding for the console. It returns nil for findings about providers: the console does not
// show them, so they have no translation.
func (f Finding) InChinese() *Translation {
	if found, ok := chinese[f.Code]; ok {
		if f.guardOnly {
			found.adaptToGuard(f.Code)
		}
		return &found
	}
	return nil
}

const startReconcilerInChinese = "请启动 `payonce serve`，或运行一次 `payonce reconcile`，两者都会向渠道查询。`payonce orders show` 可查看单个订单。" +
	"若设置中已没有该渠道，请参阅 docs/support.md。"

var chinese = map[Code]Translation{
	CheckFailed: {
		"有一项检查无法执行", "该项检查未能运行。",
		"请查看错误信息。多数情况是角色缺少权限：请以模式所有者的身份运行诊断。",
	},
	ServerUnsupported: {
		"PostgreSQL 版本过低", "payonce 需要 PostgreSQL 15 起提供的函数。",
		"请升级到 PostgreSQL 15 或更高版本。",
	},
	FsyncOff: {
		"fsync 已关闭", "断电或操作系统崩溃可能损毁数据库及全部幂等键，已支付的订单可能被再次扣款。",
		"请设置 fsync = on 并重新加载配置，然后重建备库。",
	},
	FullPageWritesOff: {
		"full_page_writes 已关闭", "断电或操作系统崩溃可能永久损坏数据库并丢失幂等键。",
		"请设置 full_page_writes = on 并重新加载配置，除非文件系统不会只写入半个页面。",
	},
	StorageManaged: {
		"存储由平台管理", "Aurora 和 Neon 的存储不依赖 fsync 和 full_page_writes 即可持久保存提交，这两项设置也无法修改。",
		"无需处理。",
	},
	CommitNotReplicated: {
		"提交不等待同步备库", "虽有同步备库，但提交不等待其写入完成：故障切换会丢失最新的幂等键，重试将再次扣款。",
		"请为该服务器、数据库和角色设置 synchronous_commit = on（或 remote_apply）。",
	},
	StandbyAsynchronous: {
		"备库为异步复制", "提交不等待该备库。切换到它会丢失尚未收到的幂等键和扣款，重试将再次扣款。",
		"请将其加入 synchronous_standby_names，或永远不要提升它：见 docs/failover.md。",
	},
	StandbyQuorum: {
		"每次提交只写入部分备库", "使用 ANY 时，每次提交只保证写入其中部分备库。",
		"故障切换时，只能提升接收数据最多的备库（pg_last_wal_receive_lsn）。",
	},
	StandbyMissing: {
		"同步备库未连接", "每次提交都在等待同步备库，但没有备库连接：请求会一直挂起。",
		"请恢复备库；或将其移出 synchronous_standby_names 并重新加载配置，此后故障切换会丢失备库尚未收到的数据。",
	},
	StandbysHidden: {
		"无法查看备库状态", "该角色无权查看备库是否为同步复制。",
		"请向该角色授予 pg_monitor，或以超级用户运行诊断。",
	},
	WarningsHidden: {
		"数据库的警告被隐藏", "提交可能未写入同步备库时，PostgreSQL 会发出警告，而该设置隐藏了警告。支付 API 和代理将拒绝启动。",
		"请从 URL 和服务器设置中去掉 client_min_messages，并执行 ALTER ROLE … SET client_min_messages = warning。",
	},
	OnStandby: {
		"连接的是备库", "备库不接受写入：所有请求都会失败。",
		"请连接主库：在 URL 中列出所有主机，并加上 target_session_attrs=read-write。",
	},
	ReadOnly: {
		"该角色只能读取", "该角色在此只能读取：所有请求都会失败。",
		"请为该服务器、数据库和角色设置 default_transaction_read_only = off。",
	},
	WALMinimal: {
		"wal_level 为 minimal", "该设置既不支持备库，也不支持按时间点恢复：磁盘损坏时，上次备份后的幂等键将全部丢失。",
		"请设置 wal_level = replica 并重启，同时归档 WAL。",
	},
	Pooler: {
		"数据库前有连接池", "在事务模式下，连接池可能为每个事务分配不同的会话，其中没有预备语句。",
		"PgBouncer 1.21 及以上：将 max_prepared_statements 设为大于 0。其他连接池：在 URL 中加上 default_query_exec_mode=exec。请直连或通过会话模式的连接池运行 `payonce migrate`。",
	},
	ConnectionPlain: {
		"数据库连接未加密", "本程序与数据库之间网络上的任何人都能读取每笔付款，并篡改响应使订单被再次扣款。",
		"请在 URL 中加上 sslmode=verify-full 和 sslrootcert=FILE，并在 pg_hba.conf 中只允许 hostssl。",
	},
	ConnectionUnverified: {
		"数据库连接未验证证书", "能在本程序与数据库之间插入设备的人，可以读取每笔付款并篡改响应。",
		"若网络为您独占，无需处理；否则请在 URL 中加上 sslmode=verify-full 和 sslrootcert=FILE。",
	},
	ClockSkew: {
		"本机与数据库的时钟不一致", "渠道通知的时间与本机时钟比较，有效的通知可能因过旧而被拒绝。幂等键只以数据库时钟为准，不受影响。",
		"请同步两边的时钟，例如使用 chrony。",
	},
	SnapshotOld: {
		"存在很旧的快照", "PostgreSQL 会保留此后的所有行版本，因此队列和库存会随着每个请求变慢。",
		"若是备份，请等它完成；否则请结束该事务或备库上的长查询，或删除不再使用的复制槽。",
	},
	SchemaMissing: {
		"数据库中未安装 payonce", "所有请求都会失败。",
		"请核对数据库名称。若无误，请运行 `payonce migrate`；只使用守卫时运行 `payonce sql | psql`。",
	},
	SchemaOld: {
		"数据库的模式版本过旧", "数据库比本程序旧：`payonce serve` 将拒绝启动。",
		"请用本版本的程序运行 `payonce migrate`。",
	},
	SchemaNew: {
		"数据库的模式版本更新", "更新版本的 payonce 已迁移该数据库，本版本可能无法继续使用它。",
		"请使用更新的版本。",
	},
	ReleaseNewer: {
		"数据库已升级到更新的版本", "更新的版本已升级该数据库。本程序可以在其上运行，但可能不认识该版本新增的内容，例如新的待处理事项类型。",
		"请完成新版本的部署，或按照 docs/upgrading.md 回滚。",
	},
	FunctionsOld: {
		"SQL 函数过旧", "较早的版本安装了它自己的 SQL 函数，`payonce serve` 会拒绝启动。",
		"如需升级，请用本版本的程序运行 `payonce migrate`。",
	},
	IndexMissing: {
		"缺少索引", "列表和指标可能读取整张表，但结果是正确的。",
		"请直连或通过会话模式的连接池运行 `payonce migrate`。建立索引期间支付照常进行。",
	},
	IndexBuilding: {
		"正在建立索引", "建立完成之前，列表和指标可能较慢。它会等待所有更早的事务结束。",
		"无需处理。`payonce migrate` 的输出或服务器日志会说明它在等待什么。",
	},
	SchemaHidden: {
		"无法读取模式版本", "该角色无权读取模式的版本。",
		"请以模式所有者的身份运行诊断，或对该角色执行 GRANT SELECT ON public.payonce_schema_version。",
	},
	RequestsFail: {
		"请求无法执行", "诊断像请求一样认领了一个幂等键（随后回滚），但失败了：真实请求同样会失败。",
		"请查看错误信息。若无法加载 plpgsql 等库，说明 PostgreSQL 的软件包在运行期间被更改：请重启，仍无效则重新安装。若 guard 模式中的函数失败，请运行 `payonce migrate`。",
	},
	GuardOld: {
		"守卫的 SQL 函数过旧", "这些函数比本程序旧，缺少修正。",
		"请运行 `payonce migrate`；只使用守卫时运行 `payonce sql | psql -v ON_ERROR_STOP=1 DATABASE`。",
	},
	GuardNew: {
		"守卫的 SQL 函数更新", "这些函数比本程序新，本程序可以使用它们。",
		"无需处理。`payonce migrate` 会保留它们，因为某个包可能需要它们。",
	},
	KeysUnlogged: {
		"幂等键表不写 WAL", "崩溃后该表会被清空，备库也没有它的数据：幂等键全部丢失，重试将再次扣款。",
		"请执行 ALTER TABLE guard.idempotency_keys SET LOGGED;",
	},
	GrantsMissing: {
		"payonce_app 缺少权限", "服务器以 payonce_app 成员的身份工作，缺少这些权限时请求会失败。",
		"请以所有者身份运行 `payonce migrate`，它会重新授权。",
	},
	RoleWithoutGrants: {
		"当前角色缺少权限", "使用该角色的服务器无法工作，诊断也未能检查全部项目。",
		"请使用服务器的 URL 运行诊断，或向服务器的角色授予 payonce_app，并在 `payonce migrate --role` 中指明它。" +
			"只使用守卫的服务不需要该授权，否则它将能读取订单并退款。",
	},
	ConnectOpen: {
		"任何角色都可以连接该数据库", "角色属于整个集群。服务于其他数据库的 payonce_app 成员也能连接该数据库，读取订单和已保存的响应，并触发退款。",
		"请用 `payonce migrate --role NAME` 指明在此工作的角色，或禁止其他角色连接：见 docs/roles.md。",
	},
	EncodingNotUTF8: {
		"编码不是 UTF8", "payonce 发送 UTF-8。含非 ASCII 文本的请求和渠道通知可能失败。",
		"请从 URL、角色和数据库中去掉其他 client_encoding。若服务器编码不同，请将转储恢复到以 ENCODING 'UTF8' TEMPLATE template0 创建的数据库。",
	},
	GrantsTooWide: {
		"角色的权限过大", "该角色的权限超出服务器所需：控制服务器的人可以释放幂等键使订单被再次扣款，或读取其他商户的响应。",
		"请撤销（REVOKE）此处列出的权限，或以所有者身份运行 `payonce migrate` 重设权限。",
	},
	PurgeLate: {
		"过期的幂等键未被清理", "响应仍然正确，但表会持续增长。",
		"若另有关于 pg_cron 任务的检查结果，请先处理它。否则请运行 `payonce serve`（--purge-every 须大于 0），" +
			"或用 SELECT guard.schedule_purge() 设置定时清理。立即清理：CALL guard.purge()。",
	},
	PurgeJobStalled: {
		"pg_cron 的清理任务没有运行", "pg_cron 的任务已启用，但没有运行。过期的幂等键改由 `payonce serve` 删除。",
		"若调度进程未运行，请重启 PostgreSQL：pg_terminate_backend 之后 pg_cron 可能不会重启它。" +
			"否则请检查任务的计划、cron.launch_active_jobs 和 cron.log_run。",
	},
	PurgeJobInactive: {
		"pg_cron 的清理任务已停用", "过期的幂等键改由 `payonce serve` 删除。",
		"请以所有者身份用 SELECT guard.schedule_purge() 启用它，或用 guard.unschedule_purge() 删除它。",
	},
	PurgeJobFailing: {
		"pg_cron 的清理任务失败", "pg_cron 上次未能删除过期的幂等键，改由 `payonce serve` 删除。",
		"请查看消息。该任务以 guard 模式所有者的身份运行，该角色必须可以登录。" +
			"如果登录需要密码，请设置 cron.use_background_workers = on，或为 PostgreSQL 提供 .pgpass 文件。",
	},
	PurgeJobMissing: {
		"pg_cron 没有清理任务", "已安装 pg_cron，但过期的幂等键由 `payonce serve` 删除。",
		"无需处理。若要交给 pg_cron，请以所有者身份执行 SELECT guard.schedule_purge()。",
	},
	PgCronAbsent: {
		"未启用 pg_cron", "`payonce serve` 会自行删除过期的幂等键。若只使用 SQL 函数，则需要自行安排清理。",
		"无需处理，或按 SELECT guard.schedule_purge() 的提示操作。",
	},
	PgCronElsewhere: {
		"pg_cron 位于其他数据库", "诊断无法确认它是否清理本数据库中过期的幂等键。",
		"请以所有者身份执行 SELECT guard.schedule_purge()，其提示中有需要在另一个数据库执行的语句。",
	},
	KeysInDoubt: {
		"有存疑的幂等键", "服务器在处理这些请求时中断或未收到响应，至今无人确认是否已执行：客户端仍在等待结果。",
		"请用 `payonce keys list --state in_doubt` 列出它们。" + startReconcilerInChinese + "`payonce proxy`（作用域 proxy/…）或您自己服务的幂等键需要人工处置：`payonce keys resolve`。",
	},
	NotesOverdue: {
		"带备注的幂等键逾期未查单", "您的查单任务没有运行或无法得出结论，可能有扣款没有对应的订单。",
		"请检查查单任务的调度和日志，见 docs/charged-but-no-order.zh-CN.md。",
	},
	DoubtsDropped: {
		"有遗留的存疑记录", "这些尝试可能已扣款，但其幂等键已被清理、复用，或因重试失败而结束。",
		"请将 `payonce keys list --state dropped` 的结果与渠道核对，见 docs/charged-but-no-order.zh-CN.md。",
	},
	InstallationFaulty: {
		"守卫的安装有问题", "guard.check_installation 发现了问题，例如缺少索引或授权。",
		"请按详情中给出的办法处理。",
	},
	ChargesOverdue: {
		"有扣款的状态查询已逾期", "这些扣款的状态无人查询：已支付的订单可能显示为未支付。",
		startReconcilerInChinese,
	},
	RefundsOverdue: {
		"有退款的状态查询已逾期", "这些退款的状态无人查询。",
		startReconcilerInChinese,
	},
	OutboxBacklog: {
		"商户 Webhook 积压", "您的店铺收不到订单支付、退款和待处理事项的通知。",
		"`payonce events list` 会显示商户和最近的结果。请配置返回 2xx 的接收地址，或轮询 /v1/events：见 docs/webhooks.md。",
	},
	CountersBehind: {
		"自增计数器落后", "逻辑复制不会复制序列。新的事项和账单导入会失败，需要创建事项的渠道通知也会失败。",
		"请运行 `payonce migrate`，它会推进计数器。",
	},
	RefusalUnrefunded: {
		"已拒绝的订单尚未退款", "订单被拒绝一小时后，买家既未收到商品，也未收到退款。",
		"请在订单列表中选择“应退未退”，或运行 `payonce orders list --state owed`。`payonce orders show` 会说明等待的原因。",
	},
	ExtraUnrefunded: {
		"多余的付款尚未退回", "重复付款或迟到付款的退款，一小时后仍未被支付渠道受理。",
		"请检查渠道账户余额。请勿通过其他方式向买家退款：系统会持续重试。可在订单列表中选择“应退未退”，或运行 `payonce orders list --state owed`。",
	},
	CasesOpen: {
		"有待处理的事项", "有资金变动无法由 payonce 自动处理，例如订单被重复支付。",
		"请在“待处理”页面或用 `payonce cases list` 查看每一项的处理办法。",
	},
	CitusLayout: {
		"Citus 的表分布不正确", "幂等键与其订单不在同一个工作节点上提交，故障切换可能导致重复扣款。",
		"请停止服务器并运行 `payonce migrate --distribute`，见 docs/scaling.md。只使用守卫或代理时可以忽略。",
	},
	CitusNode: {
		"Citus 节点不可用", "该节点上的商户会收到 503。",
		"请启动该节点或提升其备库。新增工作节点后，请在协调节点上运行 `payonce migrate`。见 docs/scaling.md。",
	},
	RecoveryOpen: {
		"恢复窗口已开启", "数据库发生过崩溃、故障切换或恢复。订单取消和 API 密钥吊销可能已丢失。",
		"请运行 `payonce recover`，并按 docs/failover.md 操作。",
	},
	RecoveryOutstanding: {
		"恢复工作无法完成", "数据库可能丢失的付款尚未找回，依赖它们的扣款和退款会收到 503。",
		"请修正错误中指出的密钥或权限，服务器会自动重试。`payonce recover --end` 会放弃读取这些列表。",
	},
	ContinuitySurvives: {
		"无法区分重启与快照恢复", "正常重启无法与从快照恢复区分，因此每次重启都被视为可能丢失了提交。",
		"请在数据库重启期间保持一台服务器运行，它可以证明没有数据丢失。见 docs/failover.md。",
	},
}
