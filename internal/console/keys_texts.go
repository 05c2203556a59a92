package console

import (
	"maps"

	"github.com/payonce/payonce/internal/i18n"
)

func init() { maps.Copy(texts, keyTexts) }

// keyTexts are the texts for finding and settling the keys of packages and the proxy.
var keyTexts = map[string]i18n.Text{
	"keys_page":   {"Keys", "幂等键"},
	"keys_search": {"User, note value or downstream key", "用户、备注中的值或下游幂等键"},
	"keys_hint": {
		"Enter a whole value. For a user of the proxy, enter the header, as in X-User-Id: 17. " +
			"A request that succeeded at once keeps no note.",
		"请输入完整的值。查找代理的用户时请输入请求头，例如 X-User-Id: 17。首次即成功的请求不保留备注。",
	},
	"keys_invalid": {
		"Check the filters. A response is a status such as 500 or 5xx, and the period must end after it begins.",
		"请检查筛选条件。响应须为 500 或 5xx 这样的状态码，结束时间须晚于开始时间。",
	},
	"keys_narrow":         {"There are too many keys. Choose a state or a period.", "幂等键过多，请选择状态或时间范围。"},
	"keys_step":           {"Step of the reference", "参考号的步骤名"},
	"key_reference":       {"Reference", "参考号"},
	"key_downstream":      {"Downstream key", "下游幂等键"},
	"key_user":            {"User (scope)", "用户（作用域）"},
	"key_note":            {"Note", "备注"},
	"key_verdict":         {"Reconciler", "核对结果"},
	"state.unsettled":     {"unsettled", "未了结"},
	"state.dropped":       {"dropped doubt", "遗留的存疑记录"},
	"verdict.":            {"not yet reconciled", "尚未核对"},
	"verdict.paid":        {"found a charge", "已查到扣款"},
	"verdict.unpaid":      {"found no charge", "未查到扣款"},
	"verdict.closed":      {"can no longer be paid", "已无法再支付"},
	"verdict.purged":      {"the key was purged", "幂等键已被清理"},
	"verdict.overwritten": {"another request reused the key", "幂等键已被其他请求复用"},
	"verdict.covered":     {"a retry failed", "重试以失败告终"},
	"end_respond": {
		"The order is written, or the charge refunded: store this response",
		"我已补建订单或已退款：重试将得到下面的响应",
	},
	"end_status":        {"Status, such as 201 for an order or 402 after a refund", "状态码，例如已建订单为 201，已退款为 402"},
	"end_body":          {"Body, as JSON", "响应体（JSON）"},
	"end_need_response": {"Give a status from 200 to 599, and valid JSON.", "请填写 200 至 599 的状态码和有效的 JSON。"},
	"end_recent": {
		"A charge may still appear at the provider until %s. If you see none, wait until then.",
		"在 %s 之前，渠道处仍可能出现扣款。若尚未查到，请等到那时再处置。",
	},
	"end_noted": {
		"Your reconciler normally settles this key. Releasing the key stops that. " +
			"If you store a response, the reconciler still refunds a charge that your application has not recorded.",
		"该幂等键通常由您的核对程序了结，释放后将不再核对。若存储响应，核对程序仍会退还应用尚未记录的扣款。",
	},
	"note_erase": {"Erase the note", "删除备注"},
	"note_erase_hint": {
		"Without its note, no reconciler will look for this key's charge. Check the provider yourself.",
		"删除备注后，核对程序不再查找该幂等键的扣款，请自行向渠道核实。",
	},
	"done.note_erased": {"The note is erased.", "备注已删除。"},
	"done.end_respond": {"The response is stored.", "响应已存储。"},
	"done.end_stale": {
		"Another attempt has run since you opened the page. Nothing was changed. Check the provider again.",
		"打开页面后又有一次尝试运行过。没有任何更改，请重新向渠道核实。",
	},
	"event.operator_erase_note": {"Note erased by an operator", "人工删除备注"},
}
