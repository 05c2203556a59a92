package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

const (
	// idempotVariable names a folder whose node_modules has idempot-js. Without it, that library is not measured.
	idempotVariable = "PAYONCE_BENCH_IDEMPOT"
	routeIdempot    = "idempot"
	// figureIdempot has the library's version as its note.
	figureIdempot = "idempot-js"
)

// findIdempot returns the folder of the library's packages, or "" if none was given. It records their version.
func findIdempot(s *suite.Suite) (string, error) {
	folder := os.Getenv(idempotVariable)
	if folder == "" {
		s.Step("idempot-js is not measured, because %s is not set", idempotVariable)
		return "", nil
	}
	folder = filepath.Join(folder, "node_modules", "@idempot")
	var manifest struct {
		Version string `json:"version"`
	}
	encoded, err := fs.ReadFile(os.DirFS(folder), "express-middleware/package.json")
	if err == nil {
		err = json.Unmarshal(encoded, &manifest)
	}
	if err != nil {
		return "", fmt.Errorf("%s: read idempot-js in %s: %w", idempotVariable, folder, err)
	}
	s.Record(report.Figure{Experiment: "frameworks", Name: figureIdempot, Value: 1, Note: manifest.Version})
	return filepath.Abs(folder)
}

// IdempotVersion returns the version of idempot-js that was measured, or "".
func (p page) IdempotVersion() string {
	f, _ := p.Figure("frameworks", figureIdempot, "")
	return f.Note
}
