package migrations

// ApplyFiles is like Apply, but lets a test supply the migration files and the function files.
var ApplyFiles = apply
