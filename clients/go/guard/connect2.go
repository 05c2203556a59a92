package guard

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/internal/connect"
)

// restoreConfig returns a configuration that pgxpool.NewWithConfig accepts, and that connects as config does.
//
// The Config of a pool or connection from New2 or Connect2 (pgx 5.14) is only a snapshot of that call's arguments,
// and makes the older constructors panic. This package does not name the new ones, because pgx may still change
// them. So it parses the connection string again, and copies the exported hooks by their names. If a hook has no
// counterpart, it returns an error, because that hook may be what verifies the server.
func restoreConfig(config *pgxpool.Config) (*pgxpool.Config, error) {
	if !isSnapshot(config.ConnConfig) {
		return config, nil
	}
	options := reflect.ValueOf(config.ConnConfig).Elem().FieldByName("Connect2Options")
	if options.Kind() != reflect.Pointer || options.IsNil() {
		return nil, errors.New("this version of pgx does not reveal how its pool connects")
	}
	restored, err := pgxpool.ParseConfig(config.ConnConfig.ConnString())
	if err != nil {
		return nil, connect.Redact(err)
	}
	restored.MaxConns, restored.ConnConfig.Tracer = config.MaxConns, config.ConnConfig.Tracer
	for name, hook := range listHooks(reflect.ValueOf(config).Elem()) {
		reflect.ValueOf(restored).Elem().FieldByName(name).Set(hook)
	}
	return restored, restoreHooks(restored, options.Elem())
}

// isSnapshot relies on ParseConfig, which always sets a host.
func isSnapshot(config *pgx.ConnConfig) bool { return config.Host == "" }

// restoreHooks copies the hooks of a pgx.ConnectOptions2, and of the options that it embeds.
func restoreHooks(config *pgxpool.Config, options reflect.Value) error {
	for i := range options.NumField() {
		if options.Type().Field(i).Anonymous {
			if err := restoreHooks(config, options.Field(i)); err != nil {
				return err
			}
		}
	}
	for name, hook := range listHooks(options) {
		field := reflect.ValueOf(&config.ConnConfig.Config).Elem().FieldByName(name)
		prepare, preparesConn := hook.Interface().(func(context.Context, *pgx.Conn) error)
		switch {
		case name == "PasswordProvider":
			config.BeforeConnect = adaptPasswordProvider(hook)
		case name == "AfterConnect" && preparesConn:
			config.AfterConnect = chainHooks(prepare, config.AfterConnect)
		case field.IsValid() && hook.Type().AssignableTo(field.Type()):
			field.Set(hook)
		default:
			return fmt.Errorf("the guard cannot open a connection with the pgx option %s", name)
		}
	}
	return nil
}

// listHooks returns a struct's own exported functions that are set.
func listHooks(value reflect.Value) map[string]reflect.Value {
	hooks := map[string]reflect.Value{}
	for i := range value.NumField() {
		if field := value.Field(i); field.Kind() == reflect.Func && field.CanInterface() && !field.IsNil() {
			hooks[value.Type().Field(i).Name] = field
		}
	}
	return hooks
}

func chainHooks(first, second func(context.Context, *pgx.Conn) error) func(context.Context, *pgx.Conn) error {
	return func(ctx context.Context, conn *pgx.Conn) error {
		if err := first(ctx, conn); err != nil || second == nil {
			return err
		}
		return second(ctx, conn)
	}
}

// adaptPasswordProvider turns a func(context.Context, pgconn.ConnectionInfo) (string, error) into a BeforeConnect hook.
func adaptPasswordProvider(provider reflect.Value) func(context.Context, *pgx.ConnConfig) error {
	return func(ctx context.Context, config *pgx.ConnConfig) error {
		return catchPanic(func() error { // pgx calls the hook on a goroutine of its own.
			info := reflect.New(provider.Type().In(1)).Elem()
			for _, name := range []string{"Host", "Port", "User", "Database"} {
				info.FieldByName(name).Set(reflect.ValueOf(config.Config).FieldByName(name))
			}
			results := provider.Call([]reflect.Value{reflect.ValueOf(ctx), info})
			config.Password = results[0].String()
			err, _ := results[1].Interface().(error)
			return err
		})
	}
}
