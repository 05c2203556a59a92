package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"
)

// officialAccount gets the openid of a buyer who opens the shop inside WeChat, which the method jsapi needs. WeChat
// calls this web authorization (网页授权). The AppSecret goes only to WeChat: never to the browser or to payonce.
type officialAccount struct {
	appID, secret string
	// simulator replaces both of WeChat's hosts, unless it is empty.
	simulator string
}

const (
	openIDCookie = "tea_openid"
	stateCookie  = "tea_wechat_state"
	// noOpenID is the cookie's value for a minute after two failures, so that the page opens instead of redirecting.
	noOpenID = "!"
	// secondTry begins the state of the request that follows a failure. rand.Text has no lower-case letters.
	secondTry = "again"
)

// The cookie needs no signature, because an openid grants nothing here: it only names who may pay.
var validOpenID = regexp.MustCompile(`^[\w-]{1,128}$`)

func insideWeChat(r *http.Request) bool { return strings.Contains(r.UserAgent(), "MicroMessenger") }

// openIDOf returns the visitor's openid, or "" if it is unknown.
func openIDOf(r *http.Request) string {
	if found, err := r.Cookie(openIDCookie); err == nil && validOpenID.MatchString(found.Value) {
		return found.Value
	}
	return ""
}

// needsOpenID reports whether the visitor must be sent to WeChat before the page opens.
func (a officialAccount) needsOpenID(r *http.Request) bool {
	_, err := r.Cookie(openIDCookie)
	return a.appID != "" && insideWeChat(r) && err != nil
}

// requestCode redirects to WeChat, which redirects to receiveCode. With the scope snsapi_base, the buyer sees nothing.
func (a officialAccount) requestCode(w http.ResponseWriter, r *http.Request) {
	a.requestCodeWithState(w, r, rand.Text())
}

func (a officialAccount) requestCodeWithState(w http.ResponseWriter, r *http.Request, state string) {
	callback := url.URL{Scheme: "http", Host: r.Host, Path: "/wechat"}
	if usesTLS(r) {
		callback.Scheme = "https"
	}
	setCookie(w, r, stateCookie, state, 0)
	query := url.Values{ // WeChat requires this order, which Encode keeps because it is alphabetical
		"appid": {a.appID}, "redirect_uri": {callback.String()}, "response_type": {"code"}, "scope": {"snsapi_base"},
		"state": {state},
	}
	page := cmp.Or(a.simulator, "https://open.weixin.qq.com") + "/connect/oauth2/authorize?"
	http.Redirect(w, r, page+query.Encode()+"#wechat_redirect", http.StatusFound)
}

// receiveCode stores the openid in a cookie, and opens the page.
func (a officialAccount) receiveCode(w http.ResponseWriter, r *http.Request) {
	state, err := r.Cookie(stateCookie)
	if err != nil { // without cookies, a redirect would never end
		explainNeeds(w, r)
		return
	}
	// A code works once, and the back button brings it again. A code with another state is not this browser's.
	if openIDOf(r) == "" && state.Value == r.FormValue("state") {
		if openID, err := a.exchangeCode(r.Context(), r.FormValue("code")); err == nil {
			setCookie(w, r, openIDCookie, openID, 0)
		} else {
			log.Print("get an openid: ", err)
			if !strings.HasPrefix(state.Value, secondTry) { // a reload may have used the code, and lost its response
				a.requestCodeWithState(w, r, secondTry+rand.Text())
				return
			}
			setCookie(w, r, openIDCookie, noOpenID, time.Minute)
		}
	}
	back(w, r)
}

func (a officialAccount) exchangeCode(ctx context.Context, code string) (openID string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	query := url.Values{"appid": {a.appID}, "secret": {a.secret}, "code": {code}, "grant_type": {"authorization_code"}}
	address := cmp.Or(a.simulator, "https://api.weixin.qq.com") + "/sns/oauth2/access_token?" + query.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", errors.New("WECHAT_URL is not a URL")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", errors.Unwrap(err) // err itself quotes the URL, with the secret
	}
	defer func() { _ = response.Body.Close() }()
	var result struct {
		OpenID  string `json:"openid"`
		Code    int    `json:"errcode"`
		Message string `json:"errmsg"`
	}
	if err := json.NewDecoder(response.Body).Decode(&result); err != nil {
		return "", fmt.Errorf("read WeChat's response: %w", err)
	}
	if !validOpenID.MatchString(result.OpenID) {
		return "", fmt.Errorf("WeChat responded %d %q", result.Code, result.Message)
	}
	return result.OpenID, nil
}
