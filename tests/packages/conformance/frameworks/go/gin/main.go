// Command gin is the tutorial app with Gin and GORM.
package main

import (
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/gin-gonic/gin"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgin"
	"github.com/payonce/payonce/clients/go/guardgorm"
	"github.com/payonce/payonce/tests/packages/conformance/frameworks/go/shop"
	"github.com/payonce/payonce/tests/packages/conformance/frameworks/go/twin"
)

type user struct {
	ID      int64
	Token   string
	Active  bool
	Balance int64
}

type purchase struct {
	ID, UserID int64
	OrderID    string
}

type delivery struct {
	ID      int64
	EventID string
}

type server struct {
	db    *gorm.DB
	guard *guard.Guard
}

func main() {
	if layer := os.Getenv("TWIN"); layer != "" {
		shop.Serve(twin.NewHandler(layer))
	}
	db, err := gorm.Open(postgres.Open(shop.ReadDatabaseURL()), &gorm.Config{})
	if err != nil {
		log.Fatal(err)
	}
	pool, err := db.DB()
	if err != nil {
		log.Fatal(err)
	}
	pool.SetMaxOpenConns(int(shop.ReadPoolSize())) // the default has no limit, so a burst of logins would exceed max_connections
	s, join, short := server{db, shop.NewGuard()}, guardgorm.Join(db), guard.Lease(time.Second)
	guarded := func(options ...guard.Option) gin.HandlerFunc {
		return guardgin.Middleware(s.guard, func(c *gin.Context) string { return fmt.Sprint(c.MustGet("user").(*user).ID) }, options...)
	}
	router := gin.Default()
	router.Use(guardgin.StoreResponses, guardgin.Record, handleErrors)
	router.POST("/webhooks", s.deliver)
	authorized := router.Group("/", s.logIn)
	authorized.POST("/purchases", guarded(join), s.purchase)
	authorized.POST("/purchases/short-lease", guarded(join, short), s.purchase)
	authorized.POST("/purchases/waiting", guarded(join, guard.Wait(time.Minute)), s.purchase)
	authorized.POST("/purchases/unguarded", s.purchase)
	authorized.POST("/enveloped", guarded(shop.Enveloped(join)...), s.purchase)
	authorized.POST("/held", guarded(short), s.purchaseHeld)
	shop.Serve(router)
}

func handleErrors(c *gin.Context) {
	c.Next()
	if len(c.Errors) > 0 {
		c.JSON(shop.DescribeError(c.Request, c.Errors.Last().Err))
	}
}

func (s server) logIn(c *gin.Context) {
	var found user
	switch err := s.db.WithContext(c).First(&found, "token = ?", shop.ReadToken(c.Request)).Error; {
	case errors.Is(err, gorm.ErrRecordNotFound):
		c.AbortWithStatus(http.StatusUnauthorized)
	case err != nil:
		_ = c.AbortWithError(http.StatusInternalServerError, err)
	case !found.Active:
		c.AbortWithStatus(http.StatusForbidden)
	default:
		c.Set("user", &found)
	}
}

func (s server) purchase(c *gin.Context) {
	var order shop.Order
	if c.BindJSON(&order) != nil {
		return
	}
	buyer := c.MustGet("user").(*user)
	row := purchase{UserID: buyer.ID, OrderID: order.ID}
	err := s.db.WithContext(c).Transaction(func(tx *gorm.DB) error {
		if err := tx.Create(&row).Error; err != nil {
			return err
		}
		if err := tx.Model(buyer).Update("balance", gorm.Expr("balance - ?", shop.Price)).Error; err != nil {
			return err
		}
		return shop.Charge(c.Request.Context(), order)
	})
	if err == nil && order.Then == "commit_throw" {
		err = shop.ErrUnexpected
	}
	if err != nil {
		_ = c.Error(err)
		return
	}
	c.JSON(shop.DescribePurchase(c.Request, row.ID))
}

func (s server) purchaseHeld(c *gin.Context) {
	var order shop.Order
	if c.BindJSON(&order) != nil {
		return
	}
	err := shop.Charge(c.Request.Context(), order)
	if err == nil {
		err = s.db.WithContext(c).Transaction(func(tx *gorm.DB) error {
			if err := guardgorm.Hold(tx, guard.Of(c.Request)); err != nil {
				return err
			}
			return tx.Create(&purchase{UserID: c.MustGet("user").(*user).ID, OrderID: order.ID}).Error
		})
	}
	if err != nil {
		_ = c.Error(err)
		return
	}
	c.Status(http.StatusCreated)
}

func (s server) deliver(c *gin.Context) {
	var event shop.Event
	if c.BindJSON(&event) != nil {
		return
	}
	err := s.db.WithContext(c).Transaction(func(tx *gorm.DB) error {
		first, err := guardgorm.OnceIn(tx, s.guard, "webhook", event.ID, time.Hour)
		if first {
			err = tx.Create(&delivery{EventID: event.ID}).Error
		}
		if event.Then == "throw" {
			return shop.ErrUnexpected
		}
		return err
	})
	if err != nil {
		_ = c.Error(err)
		return
	}
	c.Status(http.StatusNoContent)
}
