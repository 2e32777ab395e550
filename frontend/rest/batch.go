package rest

// batchRoutes returns the route of batch streams.
func batchRoutes() []route { return nil }
