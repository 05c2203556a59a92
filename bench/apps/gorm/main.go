// Command gorm is the benchmark's app for Gin with GORM.
package main

import (
	"context"
	"database/sql"
	"errors"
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
	// The guard hooks into the handle that it joins, so the baseline has another.
	plain, guarded := connect(), connect()
	g := guard.Must(guard.New(context.Background(), os.Getenv("DATABASE_URL")))
	readUser := func(c *gin.Context) string { return c.GetHeader("Authorization") }

	gin.SetMode(gin.ReleaseMode)
	router := gin.New()
	router.POST("/unguarded", handle(plain, insertOrder))
	router.POST("/floor", handle(plain, insertWithFloor))
	router.POST("/guarded", guardgin.Record, guardgin.Middleware(g, readUser, guardgorm.Join(guarded)), handle(guarded, insertOrder))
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

// insertOrder relies on the transaction that GORM puts around each write.
func insertOrder(db *gorm.DB, o *order) error { return db.Create(o).Error }

func insertWithFloor(db *gorm.DB, o *order) error {
	return db.Transaction(func(tx *gorm.DB) error {
		if err := insertOrder(tx, o); err != nil {
			return err
		}
		ctx, driver := tx.Statement.Context, tx.Statement.ConnPool
		err := driver.QueryRowContext(ctx, "SELECT body FROM floor_keys WHERE key = $1", o.OrderID).Scan(new([]byte))
		if errors.Is(err, sql.ErrNoRows) {
			_, err = driver.ExecContext(ctx, "INSERT INTO floor_keys VALUES ($1, $2)", o.OrderID, fmt.Append(nil, o.ID))
		}
		return err
	})
}
