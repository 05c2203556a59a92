//go:build slow

package sql_test

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// flaskShop posts 100, 100 and 99900 under one key, in each kind of body, with and without an earlier look at the form.
const flaskShop = `
import hashlib, io, json, uuid, psycopg
from flask import Flask, request

app, db = Flask("shop"), psycopg.connect(autocommit=True, row_factory=psycopg.rows.dict_row)

%s

@app.post("/<kind>")
def charge(kind):
    if request.args.get("early"):
        request.form.get("csrf_token")
    start = "CALL guard.start('ann', %%s, 'POST /', %%s, %%s)"
    [sent] = db.execute(start, (request.full_path, read_body(), uuid.uuid4()))
    if sent["ticket"]:
        [sent] = db.execute("SELECT * FROM guard.finish(%%s, 201)", (sent["ticket"],))
    assert all(file.read() for file in request.files.values()), "the handler can no longer read its files"
    return sent["body"], sent["status"]

def upload(fields):
    return io.BytesIO(json.dumps(fields).encode()), "payouts.json"

for query in "", "?early=1":
    for kind, build in {
        "json": lambda fields: {"json": fields},
        "form": lambda fields: {"data": fields},
        "multipart": lambda fields: {"data": fields, "content_type": "multipart/form-data"},
        "file": lambda fields: {"data": {"file": upload(fields)}},
        "file-and-field": lambda fields: {"data": {"batch": 1, "file": upload(fields)}},
    }.items():
        bodies = [build({"amount": amount}) for amount in (100, 100, 99900)]
        print(*(app.test_client().post(f"/{kind}{query}", **body).status_code for body in bodies))
`

func TestFlaskKeepsTheBody(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/sql.md")
	require.NoError(t, err)
	body := regexp.MustCompile("(?s)<!-- flask -->\n```python\n(.*?)```").FindSubmatch(page)
	require.NotNil(t, body)
	require.Equal(t, "201 201 422", newShop(t).run([]string{"/usr/bin/python3", "-c", fmt.Sprintf(flaskShop, body[1])}))
}
