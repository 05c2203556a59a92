// Command gorm is the benchmark's app for Gin with GORM.
package main

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"os"

	"github.com/gin-gonic/gin"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgin"
	"github.com/payonce/payonce/clients/go/guardgorm"
)

const poolSize = 10

type order struct {
	ID      int64  `json:"-"`
	OrderID string `json:"order_id"`
}

func main() {
	// guardgorm.Join installs hooks in the GORM handle that it is given. The unguarded routes use a separate handle,
	// so that those hooks do not slow them down.
	plain, guarded := connect(), connect()
	g := guard.Must(guard.New(context.Background(), os.Getenv("DATABASE_URL")))
	readUser := func(c *gin.Context) string { return c.GetHeader("Authorization") }

	gin.SetMode(gin.ReleaseMode)
	router := gin.New()
	router.POST("/unguarded", handle(plain, insertOrder))
	router.POST("/transaction-floor", handle(plain, insertWithTransactionFloor))
	router.POST("/separate-floor", handle(plain, insertWithSeparateFloor))
	router.POST("/transaction", guardgin.Record, guardgin.Middleware(g, readUser, guardgorm.Join(guarded)), handle(guarded, insertOrder))
	router.POST("/separate", guardgin.Record, guardgin.Middleware(g, readUser), handle(plain, insertOrder))
	note := guard.Note(func(r *http.Request, _ []byte) any {
		return map[string]string{"kind": "checkout", "order": r.Header.Get("Idempotency-Key")}
	})
	checkout := guardgin.Middleware(g, readUser, guardgorm.Join(guarded), note, guard.Recovers())
	router.POST("/checkout", guardgin.Record, checkout, deriveReference, handle(guarded, insertOrder))
	router.GET("/unguarded-read", findOrder(plain))
	router.GET("/transaction-read", findOrder(guarded))
	log.Fatal(router.Run("127.0.0.1:" + os.Getenv("PORT")))
}

func connect() *gorm.DB {
	db, err := gorm.Open(postgres.Open(os.Getenv("DATABASE_URL")))
	if err != nil {
		log.Fatal(err)
	}
	pool, err := db.DB()
	if err != nil {
		log.Fatal(err)
	}
	pool.SetMaxOpenConns(poolSize)
	pool.SetMaxIdleConns(poolSize)
	return db
}

func handle(db *gorm.DB, insert func(*gorm.DB, *order) error) gin.HandlerFunc {
	return func(c *gin.Context) {
		var o order
		if c.BindJSON(&o) != nil {
			return
		}
		if err := insert(db.WithContext(c), &o); err != nil {
			c.JSON(http.StatusInternalServerError, gin.H{"error": err.Error()})
			return
		}
		c.JSON(http.StatusCreated, gin.H{"id": o.ID})
	}
}

func deriveReference(c *gin.Context) { guard.FromContext(c.Request.Context()).Reference("charge") }

func findOrder(db *gorm.DB) gin.HandlerFunc {
	return func(c *gin.Context) {
		var orders []order
		if err := db.WithContext(c).Find(&orders, 1).Error; err != nil {
			c.JSON(http.StatusInternalServerError, gin.H{"error": err.Error()})
			return
		}
		c.JSON(http.StatusOK, len(orders) > 0)
	}
}

// insertOrder opens no transaction, because GORM already wraps each write in one.
func insertOrder(db *gorm.DB, o *order) error { return db.Create(o).Error }

func claimFloorKey(db *gorm.DB, o *order) error {
	_, err := db.Statement.ConnPool.ExecContext(db.Statement.Context, "INSERT INTO floor_keys (key) VALUES ($1)", o.OrderID)
	return err
}

func insertAndStore(db *gorm.DB, o *order) error {
	if err := insertOrder(db, o); err != nil {
		return err
	}
	_, err := db.Statement.ConnPool.ExecContext(db.Statement.Context, "UPDATE floor_keys SET body = $1 WHERE key = $2", fmt.Append(nil, o.ID), o.OrderID)
	return err
}

func insertWithTransactionFloor(db *gorm.DB, o *order) error {
	if err := claimFloorKey(db, o); err != nil {
		return err
	}
	return db.Transaction(func(tx *gorm.DB) error { return insertAndStore(tx, o) })
}

func insertWithSeparateFloor(db *gorm.DB, o *order) error {
	if err := claimFloorKey(db, o); err != nil {
		return err
	}
	return insertAndStore(db, o)
}
