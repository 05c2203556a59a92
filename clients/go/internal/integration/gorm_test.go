package integration

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"sync"
	"testing"

	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgorm"
	"github.com/payonce/payonce/clients/go/guardtest"
)

const withoutContextLog = "without the request's context"

func (f *fixture) countOrders(db *gorm.DB, id string) (count int64) {
	f.check(db.Model(&order{}).Where("order_id = ?", id).Count(&count).Error)
	return count
}

func TestStatementWithoutContextIsNamed(t *testing.T) {
	f := newFixture(t)
	db := must(gorm.Open(postgres.New(postgres.Config{Conn: f.db})))
	otherPool := must(sql.Open("pgx", appURL))
	defer func() { _ = otherPool.Close() }()
	other := must(gorm.Open(postgres.New(postgres.Config{Conn: otherPool})))
	guardgorm.Join(other)
	var caller string
	forgets := true
	handler := f.wrap(func(w http.ResponseWriter, r *http.Request) {
		f.check(db.WithContext(r.Context()).Create(&order{f.key}).Error)
		if f.countOrders(db.WithContext(guardgorm.Outside(r.Context())), f.key)+f.countOrders(other, f.key) != 0 {
			t.Error("a statement outside the transaction saw its rows")
		}
		if _, file, line, _ := runtime.Caller(0); forgets {
			f.check(db.Find(&[]order{}).Error)
			caller = fmt.Sprint(file, ":", line+1)
		}
		w.WriteHeader(http.StatusCreated)
	}, guardgorm.Join(db))
	send := func() int {
		f.key = newName()
		f.expect(handler, 1, "201")
		return 0
	}
	log := f.captureLog()
	send()
	send()
	f.countOrders(db, f.key)
	f.expectLog(log, 1, withoutContextLog)
	f.expectLog(log, 1, "caller="+caller)
	if guardtest.StandInAll(send) == 0 {
		t.Error("the stand-in let the tests pass")
	}
	if forgets = false; guardtest.StandInAll(send) != 0 {
		t.Error("the stand-in failed correct code")
	}
}

func TestJoinAll(t *testing.T) {
	for name, c := range map[string]struct {
		config  gorm.Config
		session gorm.Session
	}{
		"default":          {},
		"prepared":         {config: gorm.Config{PrepareStmt: true}},
		"prepared session": {session: gorm.Session{PrepareStmt: true}},
	} {
		run(t, name, func(f *fixture) {
			root := must(gorm.Open(postgres.New(postgres.Config{Conn: f.db}), &c.config))
			join := guardgorm.JoinAll(root)
			db := root.Session(&c.session)
			handler := f.wrap(func(w http.ResponseWriter, r *http.Request) {
				key := guard.Of(r).Key
				f.check(db.WithContext(r.Context()).Create(&order{key}).Error)
				f.check(db.Create(&order{key}).Error)
				_ = db.Transaction(func(tx *gorm.DB) error { return errors.Join(tx.Create(&order{key}).Error, errDeclined) })
				elsewhere := make(chan int64)
				go func() { elsewhere <- f.countOrders(db, key) }()
				if other := <-elsewhere; other != 0 || f.countOrders(db, key) != 2 {
					f.t.Error("only the handler's goroutine must see its two rows")
				}
				f.check(db.WithContext(guardgorm.Outside(r.Context())).Create(&order{"audit " + key}).Error)
				w.WriteHeader(map[byte]int{'0': http.StatusCreated, '1': http.StatusPaymentRequired}[key[0]])
			}, join)
			// Concurrent requests must not share a transaction.
			var requests sync.WaitGroup
			for i := range 10 {
				requests.Go(func() {
					key, sender := fmt.Sprint(i%2, newName()), *f
					got := fmt.Sprint(sender.send(handler, key), " ", f.countOrders(db, key), f.countOrders(db, "audit "+key))
					if want := []string{"201 2 1", "402 0 1"}[i%2]; got != want {
						f.t.Errorf("the status, orders and audit records are %s, want %s", got, want)
					}
				})
			}
			requests.Wait()
		})
	}
}

// Applications often create their GORM sessions first, and call guardgorm.Join later, when they build the routes.
// Statements on such a session must still run in the route's transaction.
func TestSessionThatIsOlderThanJoin(t *testing.T) {
	for name, prepare := range map[string]bool{"default": false, "prepared": true} {
		run(t, name, func(f *fixture) {
			root := must(gorm.Open(postgres.New(postgres.Config{Conn: f.db}), &gorm.Config{PrepareStmt: prepare}))
			older, log := root.WithContext(f.t.Context()), f.captureLog()
			f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
				f.check(older.WithContext(r.Context()).Create(&order{f.key}).Error)
				f.check(older.Create(&order{f.key}).Error)
				if f.countOrders(older, f.key) != 2 {
					f.t.Error("the session does not see the request's rows")
				}
				f.expectLog(log, 0, "payonce")
				w.WriteHeader(http.StatusPaymentRequired)
			}, guardgorm.JoinAll(root)), 0, "402")

			read := func(tx *gorm.DB) error { return tx.Find(&[]order{}).Error }
			for _, escape := range []func() error{func() error { return older.Transaction(read) }, func() error { return root.Connection(read) }} {
				f.key = newName()
				if guardtest.StandInAll(func() int {
					f.expect(f.wrap(func(http.ResponseWriter, *http.Request) { f.check(escape()) }, guardgorm.JoinAll(root), guard.AllowEmpty()), 0, "200")
					return 0
				}) == 0 {
					f.t.Error("a statement on a connection of its own was not reported")
				}
			}
		})
	}
}

func TestNestedTransactionKnowsItsPool(t *testing.T) {
	for _, prepares := range []bool{false, true} {
		f := newFixture(t)
		db := must(gorm.Open(postgres.New(postgres.Config{Conn: f.db}), &gorm.Config{PrepareStmt: prepares}))
		f.expect(f.serve(func(ctx context.Context) error {
			return db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
				created := tx.Create(&order{f.key})
				for _, session := range []*gorm.DB{tx, created} {
					if pool, err := session.DB(); pool != f.db {
						t.Errorf("with PrepareStmt %v, got the pool %p and the error %v", prepares, pool, err)
					}
				}
				return created.Error
			})
		}, guardgorm.Join(db)), 1, "201")
	}
}
