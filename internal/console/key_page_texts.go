package console

import (
	"maps"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

func init() { maps.Copy(texts, keyPageTexts) }

// keyPageTexts are the texts of a key's page, and of the review of a decision.
var keyPageTexts = map[string]i18n.Text{
	"key_is.in_doubt": {
		"This customer may have been charged without getting an order: look the payment up at the provider, " +
			"then record what you find.",
		"该客户可能已被扣款却没有得到订单：请先在渠道后台查找这笔付款，再记录查到的结果。",
	},
	"key_is.job_in_doubt": {
		"This job may have moved money without finishing: look it up at the provider, then record what you find.",
		"该任务可能已变动资金却没有完成：请先在渠道后台查找，再记录查到的结果。",
	},
	"key_is.noted_in_doubt": {
		"This customer may have been charged. The key is not overdue, and your reconciler normally settles it by " +
			"itself, so act only if the customer cannot wait.",
		"该客户可能已被扣款。该幂等键尚未逾期，查单任务通常会自行了结，仅在客户无法等待时才需人工处置。",
	},
	"key_is.overdue": {
		"This key is overdue: your reconciler should have settled it by now, so a charge may lack its order. " +
			"Look the payment up at the provider. Unless it is pending or disputed there, ask an engineer to " +
			"check that the reconciler runs.",
		"该幂等键已逾期：查单任务本应已将其了结，因此可能有扣款没有对应的订单。请在渠道后台查找这笔付款。" +
			"除非它仍在处理中或有拒付，否则请工程师检查查单任务是否在运行。",
	},
	"key_is.payment_in_doubt": {
		"Nobody knows yet whether money moved: payonce keeps asking the provider, " +
			"so act only if its dashboard shows the result.",
		"尚不清楚资金是否已变动：payonce 会持续向渠道查询，仅在渠道后台已显示结果时才需人工处置。",
	},
	"key_is.held": {"The request is still running: wait, and reload this page.", "请求仍在处理中：请稍候再刷新本页。"},
	"key_is.finished": {
		"The request finished with status %d, so nothing has to be done.", "请求已完成，状态码为 %d，无需处理。",
	},
	"key_is.refused": {
		"Your application refused the request with status %d, so nothing has to be done unless the provider " +
			"shows a charge.",
		"应用以状态码 %d 拒绝了该请求，除非渠道后台显示有扣款，否则无需处理。",
	},
	"key_is.failed": {
		"The request failed with status %d, which can hide a charge: if the provider shows one, " +
			"write the order or refund it.",
		"请求以状态码 %d 失败，但仍可能已扣款：若渠道后台显示有扣款，请补建订单或退款。",
	},
	"key_is.resolved": {
		"This key was settled by hand with status %d, so nothing more has to be done.",
		"该幂等键已人工了结，状态码为 %d，无需再处理。",
	},
	"key_is.unchecked": {
		"Retries get status %d, and your reconciler will still check for a charge. The key is not overdue, " +
			"so nothing has to be done now.",
		"重试将得到状态码 %d，查单任务还会查找是否有扣款。该幂等键尚未逾期，目前无需处理。",
	},
	"key_is.paid": {
		"Your reconciler found a charge, and recorded an order or a refund for it. Your application shows which. " +
			"Retries get status %d.",
		"查单任务已查到扣款，并为其记录了订单或退款，具体请在您的应用中查看。重试将得到状态码 %d。",
	},
	"key_is.unpaid": {
		"Your reconciler found no charge, and retries get status %d, so nothing has to be done.",
		"查单任务未查到扣款，重试将得到状态码 %d，无需处理。",
	},
	"key_is.closed": {
		"The payment was closed unpaid, and retries get status %d, so nothing has to be done.",
		"该笔付款未支付且已关闭，重试将得到状态码 %d，无需处理。",
	},
	"key_is.of_order": {
		"The request finished with status %d: its order shows whether money moved.",
		"请求已完成，状态码为 %d：资金是否变动请查看其订单。",
	},
	"key_is.dropped": {
		"This customer may have been charged, and the key no longer exists: if the provider shows a charge, " +
			"write the order or refund it.",
		"该客户可能已被扣款，而幂等键已不存在：若渠道后台显示有扣款，请补建订单或退款。",
	},
	"key_is.gone": {"The key was released or purged, and only its history remains.", "该幂等键已被释放或清理，仅留下记录。"},

	"key_line.key_claimed":    {"The request %s began.", "请求 %s 开始处理。"},
	"key_line.key_taken_over": {"A retry began.", "一次重试开始处理。"},
	"key_line.lease_ended": {
		"The attempt ended without a response. Nobody knows whether it charged.", "该次尝试结束时没有响应，不清楚是否已扣款。",
	},
	"key_line.was_in_doubt": {
		"The request was in doubt: it had no response, and may have charged.", "该请求处于存疑状态：没有响应，且可能已扣款。",
	},
	"key_line.response_stored":     {"A response with status %d was stored.", "存储了状态码为 %d 的响应。"},
	"key_line.forced":              {"%s took the key from a running request.", "%s从正在处理的请求手中接管了幂等键。"},
	"key_line.operator_release":    {"%s released the key: %s", "%s释放了幂等键：%s"},
	"key_line.operator_resolve":    {"%s settled the key: %s", "%s处置了幂等键：%s"},
	"key_line.operator_forget":     {"%s deleted the key and its response: %s", "%s删除了幂等键及其响应：%s"},
	"key_line.operator_erase_note": {"%s erased the note: %s", "%s删除了备注：%s"},
	"key_line.purged":              {"The key was purged while it was still in doubt.", "幂等键在存疑期间被清理。"},
	"key_line.overwritten":         {"Another request reused the key while it was in doubt.", "幂等键在存疑期间被其他请求复用。"},
	"key_line.covered": {
		"A retry failed. The attempt before it may still have charged.", "一次重试失败了，但此前的尝试仍可能已扣款。",
	},

	"key_about":         {"The request", "请求信息"},
	"key_first_attempt": {"First attempt", "首次尝试"},
	"key_look_up":       {"Look it up at the provider", "在渠道后台查找"},
	"key_at_provider":   {"At the provider", "渠道后台中的标识"},
	"key_record":        {"Record what you found", "记录查到的结果"},
	"key_reference_of":  {"Reference for the step “%s”", "步骤“%s”的参考号"},
	"key_earlier":       {"Downstream key of an earlier request", "此前请求的下游幂等键"},
	"key_other_step":    {"Show the reference for another step", "显示其他步骤的参考号"},
	"key_look_up_hint": {
		"Your application may send its own order ID instead. " +
			"Finding nothing proves nothing unless you know which value it sends.",
		"应用也可能改为发送自己的订单号。除非确知应用发送的是哪个值，否则查不到并不能说明没有扣款。",
	},
	"key_provider_id":  operator.ProviderIDHint,
	"end_respond_job":  {"The work was done: store this result for the job's retries", "工作已完成：为任务的重试存储下面的结果"},
	"end_status_job":   {"Status: 200 for a result", "状态码：存储结果请填 200"},
	"end_body_job":     {"The job's result, as JSON", "任务的结果（JSON）"},
	"end_content_type": {"Content type, unless the body is JSON", "内容类型（响应体为 JSON 时无需填写）"},
	"end_successes":    {"Recent successes of this route had:", "该路由近期的成功响应为："},
	"end_no_success": {
		"No recent success of this route is stored, so ask an engineer for its status and content type.",
		"没有存储该路由近期的成功响应，请向工程师询问其状态码和内容类型。",
	},
	"end_engineer": {
		"An engineer must supply the body, because a program reads it and it cannot be changed afterwards.",
		"响应体须由工程师提供，因为它由程序读取，且存储后无法修改。",
	},
	"end_reconciler": {
		"With the safe checkout, you need no response: record the purchase as the runbook " +
			"“Charged, but no order” shows, and your reconciler stores the response.",
		"若使用安全的结账示例，则无需填写响应：按手册《已扣款，但没有订单》记录这笔购买，查单任务会存储响应。",
	},
	"end_review": {"Review the decision", "核对处置内容"},

	"response_stored": {"The response that retries get", "重试得到的响应"},
	"response_status": {"Status %d", "状态码 %d"},
	"response_empty":  {"The body is empty.", "响应体为空。"},
	"response_hidden": {"The body is not shown, because it may hold secrets.", "响应体可能含有机密信息，因此不予显示。"},
	"response_cut":    {"This is the beginning of a body of %d bytes.", "响应体共 %d 字节，此处仅显示开头部分。"},
	"response_binary": {"The body has %d bytes, and is not text.", "响应体共 %d 字节，不是文本。"},

	"review_title": {"Review the decision", "核对处置内容"},
	"review_back":  {"Change it", "返回修改"},
	"review.respond": {
		"Every retry will get this response. It cannot be changed afterwards.", "此后每次重试都将得到下面的响应，且无法再修改。",
	},
	"review.release": {
		"The key will be deleted, and no response stored. A retry runs again, and can charge the customer. " +
			"This cannot be undone.",
		"幂等键将被删除，不存储任何响应。重试将重新执行，并可能向客户扣款。此操作无法撤销。",
	},
	"review.moved": {
		"This will be recorded as succeeded, and every retry gets that result.", "将记为成功，此后每次重试都得到该结果。",
	},
	"review.refused":    {"This will be recorded as failed, and every retry gets that result.", "将记为失败，此后每次重试都得到该结果。"},
	"review_do.respond": {"Store the response", "存储响应"},
	"review_do.release": {"Release the key", "释放幂等键"},
	"review_do.moved":   {"Record as succeeded", "记为成功"},
	"review_do.refused": {"Record as failed", "记为失败"},
}
