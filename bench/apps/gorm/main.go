// Command gorm is the benchmark's app for Gin with GORM.
package main

import (
	"context"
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
	router.POST("/unguarded", handle(plain))
	router.POST("/transaction", guardgin.Record, guardgin.Middleware(g, readUser, guardgorm.Join(guarded)), handle(guarded))
	separate := guardgin.Middleware(g, readUser)
	router.POST("/separate", guardgin.StoreResponses, guardgin.Record, separate, handle(plain))
	note := guard.Note(func(r *http.Request, _ []byte) any {
		return map[string]string{"kind": "checkout", "order": r.Header.Get("Idempotency-Key")}
	})
	checkout := guardgin.Middleware(g, readUser, guardgorm.Join(guarded), note, guard.Recovers())
	router.POST("/checkout", guardgin.Record, checkout, deriveReference, handle(guarded))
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

// handle opens no transaction, because GORM already wraps each write in one.
func handle(db *gorm.DB) gin.HandlerFunc {
	return func(c *gin.Context) {
		var o order
		if c.BindJSON(&o) != nil {
			return
		}
		if err := db.WithContext(c).Create(&o).Error; err != nil {
			c.JSON(http.StatusInternalServerError, gin.H{"error": err.Error()})
			return
		}
		c.JSON(http.StatusCreated, gin.H{"id": o.ID})
	}
}

func deriveReference(c *gin.Context) { guard.FromContext(c.Request.Context()).Reference("charge") }
