package integration

import (
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgin"
	"github.com/payonce/payonce/clients/go/guardgorm"
)

// BenchmarkGin serves new keys with Gin and GORM. Its allocations and its profile show the package's own cost.
func BenchmarkGin(b *testing.B) {
	db, g := must(gorm.Open(postgres.Open(appURL))), must(guard.New(b.Context(), appURL))
	defer g.Close()
	defer func() { _ = must(db.DB()).Close() }()
	scope := func(*gin.Context) string { return "alice" }
	order := func(c *gin.Context) {
		if err := db.WithContext(c).Exec("INSERT INTO orders VALUES (?)", "benchmark").Error; err != nil {
			b.Error(err)
		}
		c.JSON(http.StatusCreated, gin.H{"id": 1})
	}
	router := gin.New()
	router.Use(gin.Recovery(), guardgin.StoreResponses, guardgin.Record)
	router.POST("/plain", guardgin.Middleware(g, scope), order)
	router.POST("/transaction", guardgin.Middleware(g, scope, guardgorm.Join(db)), order)
	for _, route := range []string{"plain", "transaction"} {
		b.Run(route, func(b *testing.B) {
			for b.Loop() {
				request := httptest.NewRequestWithContext(b.Context(), "POST", "/"+route, strings.NewReader("{}"))
				request.Header.Set("Content-Type", "application/json")
				request.Header.Set("Idempotency-Key", rand.Text())
				response := httptest.NewRecorder()
				if router.ServeHTTP(response, request); response.Code != http.StatusCreated {
					b.Fatal(response.Body)
				}
			}
		})
	}
}
