-- The version table also says which release installed the payment functions. Every upgrade and rollback sets it.
ALTER TABLE public.payonce_schema_version ADD COLUMN revision int NOT NULL DEFAULT 0;
