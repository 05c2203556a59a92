package console

import (
	"strings"

	"github.com/payonce/payonce/internal/operator"
)

// hideQuery removes the query string from a request such as "POST /pay?access_token=…". It may hold a secret, so lists
// omit it, and only users who can make changes see it on a key's page and in the CSV.
func hideQuery(request string) string {
	if path, _, hasQuery := strings.Cut(request, "?"); hasQuery {
		return path + "?…"
	}
	return request
}

func hideQueries(keys []operator.Key) {
	for i := range keys {
		keys[i].RequestPath = hideQuery(keys[i].RequestPath)
	}
}

func hideTimelineQueries(story operator.KeyTimeline) {
	if story.Key != nil {
		story.Key.RequestPath = hideQuery(story.Key.RequestPath)
	}
	hideQueries(story.Earlier)
	for _, event := range story.Story {
		if request, ok := event.Detail["request"].(string); ok {
			event.Detail["request"] = hideQuery(request)
		}
	}
}
