//go:build slow && nightly && unix

package conformance_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

const (
	pythonReadme = "clients/python/README.md"
	pythonPages  = "clients/python/docs/"
)

func TestInstallPython(t *testing.T) {
	t.Parallel()
	p := newPythonProject(t)
	p.run(`ln -s "$ROOT" ../payonce`)
	p.followReadme("python", "main.py", "exec python -m uvicorn main:app")
	require.Equal(t, "2", p.countOrders(), "one for each user")
	p.run(`"$VENV/bin/uv" pip install --python venv --target uv --no-cache --no-index --no-deps --no-build-isolation \
		"payonce @ git+file://$ORIGIN#subdirectory=clients/python"`)
	p.checkScript(`PYTHONPATH=uv "$VENV/bin/python" -m payonce`)
	p.run(`(cd "$ROOT"; pip install --no-deps --force-reinstall './clients/python[psycopg]')
		pip wheel --no-deps "$ROOT/clients/python"; pip install --no-deps --force-reinstall payonce-*.whl
		test -f venv/lib/*/site-packages/payonce/py.typed
		cmp "$ROOT/LICENSE" venv/lib/*/site-packages/payonce-*.dist-info/licenses/LICENSE`)
	p.checkReadmeApp(pythonReadme, "exec python -m uvicorn main:app")
	require.Equal(t, "4", p.countOrders(), "two more, with the package from the wheel")
	checkFastAPIExamples(t, p)
	checkDjangoExamples(t, p)
	checkPythonMigrations(p)
}

func checkFastAPIExamples(t *testing.T, p *project) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		status, _ := strconv.Atoi(strings.TrimFunc(string(body), func(r rune) bool { return r < '0' || r > '9' }))
		w.WriteHeader(status)
		_, _ = io.WriteString(w, `{"id":"a"}`)
	}))
	defer provider.Close()
	var examples string
	for _, page := range []struct {
		path      string
		functions []string
	}{
		{pythonReadme, []string{"create_order"}},
		{pythonPages + "fastapi.md", []string{"pay", "transfer", "create_account"}},
		{pythonPages + "jobs.md", []string{"pay_out", "receive_alipay"}},
	} {
		for _, name := range page.functions {
			examples += p.readBlock(page.path, "def "+name+"(")
		}
	}
	examples += `app.post("/payouts")(pay_out)`
	p.write("main.py", readFile(t, p.dir+"/main.py")+examples)
	s := p.serve("WEBHOOK_SECRET=secret PROVIDER_URL=" + provider.URL + " exec python -m uvicorn main:app")
	defer s.Kill()
	post := func(path, body string) request { return newRequest(path).with("X-User", "alice").withBody(body) }
	s.expect(t, post("/payments", `{"status":200}`), "201", "201 replay")
	s.expect(t, post("/payments", `{"status":402}`), "402", "402 replay")
	s.expect(t, post("/payments", `{"status":500}`), "500", "409 outcome_unknown")
	s.expect(t, post("/orders", `{}`), "201", "201 replay")
	s.expect(t, post("/payouts", `{"id":"a","account":"b","amount":200}`), "200")
	provider.Close()
	s.expect(t, post("/payouts", `{"id":"a","account":"b","amount":200}`), "200")
	s.expect(t, post("/payments", `{}`), "503", "503")

	s.expect(t, post("/transfers", `{"request_no":"7"}`).with("Idempotency-Key"), "200", "200 replay")
	s.expect(t, post("/transfers", `{}`), "200", "200")

	account := newRequest("/accounts").with("X-Basket-Token", "1").withBody(`{"name":"bob","password":"a"}`)
	lock, err := pgx.Connect(t.Context(), p.db.AppURL)
	require.NoError(t, err)
	defer func() { _ = lock.Close(t.Context()) }()
	_, err = lock.Exec(t.Context(), "SELECT pg_advisory_lock(hashtext('bob'))")
	require.NoError(t, err)
	s.expect(t, account, "409", "409")
	_, err = lock.Exec(t.Context(), "SELECT pg_advisory_unlock_all()")
	require.NoError(t, err)
	s.expect(t, account, "201")
	s.expect(t, account.with("X-User", "bob").withBody(`{"name":"bob","password":"b"}`), "201 replay")
	s.expect(t, account.with("X-Basket-Token", "2"), "201")

	p.write("top_ups.sql", p.readBlock(pythonPages+"jobs.md", "CREATE TABLE accounts")+
		"INSERT INTO accounts VALUES ('bob'); INSERT INTO top_ups VALUES ('2', 'bob', 5)")
	p.run(`psql -X1 -v ON_ERROR_STOP=1 -f top_ups.sql "$DATABASE_URL"`)
	event := post("/webhooks/alipay", `{"trade_status":"TRADE_SUCCESS","trade_no":"1","out_trade_no":"2"}`)
	signature := hmac.New(sha256.New, []byte("secret"))
	signature.Write([]byte(event.body))
	s.expect(t, event.with("X-Signature", "forged"), "401")
	s.expect(t, event.with("X-Signature", hex.EncodeToString(signature.Sum(nil))), "200", "200")
	require.Equal(t, "5", p.run(`psql -XAtc 'SELECT balance FROM accounts' "$DATABASE_URL"`))
	require.Equal(t, "5", p.countOrders(), "four from /charges, and one from /orders")
}

// checkDjangoExamples runs the views of docs/django.md in a new project, under Django's test runner.
func checkDjangoExamples(t *testing.T, p *project) {
	views := p.readBlock(pythonPages+"django.md", "class OrderView")
	require.LessOrEqual(t, strings.Count(views, " added\n")+1, 5, "with the line in MIDDLEWARE")
	p.run(`mkdir web; python -m django startproject config web; cd web; python manage.py startapp shop
		cat >>config/settings.py <<-'END'
		import os, psycopg
		options = psycopg.conninfo.conninfo_to_dict(os.environ["DATABASE_URL"])
		DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname"), "OPTIONS": options}}
		INSTALLED_APPS += ["shop"]
		MIDDLEWARE += ["shop.middleware.choose_tenant", "payonce.django.Middleware"]
		END`)
	p.write("web/shop/views.py", views)
	p.write("web/shop/middleware.py", readFile(t, "../../../clients/python/tests/project/shop/middleware.py"))
	p.write("web/shop/models.py", "from django.db import models\nclass Order(models.Model):\n    reference = models.TextField()\n")
	p.write("web/shop/migrations/0001_guard.py", p.readBlock(pythonPages+"setup.md", "InstallGuard"))
	p.write("web/config/urls.py", `from django.urls import path
from shop import views
urlpatterns = [path("plain", views.create_order), path("rest", views.OrderView.as_view())]`)
	p.write("web/shop/tests.py", `from django.contrib.auth.models import User
from django.test import TransactionTestCase
from shop.models import Order

class OrderTest(TransactionTestCase):
    def post(self, path):
        while (response := self.client.post(path, headers={"Idempotency-Key": path})).status_code in (409, 503):
            pass
        return response.status_code, "Idempotency-Replayed" in response

    def test_retries(self):
        for path, refusal in ("/plain", 302), ("/rest", 403):
            self.client.force_login(User.objects.create(username=path))
            assert [self.post(path), self.post(path)] == [(201, False), (201, True)]
            self.client.logout()
            assert self.post(path) == (refusal, False)
        assert Order.objects.count() == 2`)
	require.Contains(t, p.run("cd web; python manage.py makemigrations; python manage.py test --no-input 2>&1"), "Ran 1 test")
	checkDevelopmentProfile(t, p)
}

// checkDevelopmentProfile tests the recipe that turns the guard off on SQLite. The same request, sent twice, must
// create two orders on SQLite and one on PostgreSQL.
func checkDevelopmentProfile(t *testing.T, p *project) {
	p.write("web/shop/development.py", p.readBlock(pythonPages+"django.md", "connection.vendor")+`
from django.http import HttpResponse
from django.urls import path
from shop.models import Order
urlpatterns = [path("", route(scope="shop", transaction=True)(lambda request: HttpResponse(Order.objects.create().pk)))]`)
	p.write("web/shop/development_tests.py", `from django.test import TestCase, override_settings
from shop.models import Order

class OrderTest(TestCase):
    @override_settings(ROOT_URLCONF="shop.development")
    def test_retry(self):
        for _ in range(2):
            while (status := self.client.post("/", headers={"Idempotency-Key": "1"}).status_code) == 503:
                pass
            assert status == 200
        print("orders:", Order.objects.count())`)
	p.write("web/config/sqlite.py", `from config.settings import *
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}`)
	const command = "cd web; python manage.py test --no-input shop.development_tests --settings config."
	require.Contains(t, p.run(command+"sqlite"), "orders: 2")
	require.Contains(t, p.run(command+"settings"), "orders: 1")
}

// checkPythonMigrations checks that the documented Alembic and Django migrations install the same SQL as the package's
// install command.
func checkPythonMigrations(p *project) {
	p.write("alembic.ini", "[alembic]\nscript_location = changes\n")
	p.write("changes/versions/1.py", p.readBlock(pythonPages+"setup.md", "install_guard")+"revision, down_revision = '1', None\n")
	p.write("changes/env.py", `import os, sqlalchemy
from alembic import context
with sqlalchemy.create_engine("postgresql+psycopg:" + os.environ["DATABASE_URL"].split(":", 1)[1]).begin() as conn:
    context.configure(connection=conn)
    context.run_migrations()`)
	p.checkRecipe("python -m alembic upgrade head")
	p.checkRecipe(`cd web; python manage.py migrate; python manage.py shell -c '
import payonce
from django.db import connection, transaction
with transaction.atomic():
    assert payonce.once_sync(connection, "jobs", "1") and not payonce.once_sync(connection, "jobs", "1")'`)
}
