package rest

// feedRoutes returns the routes of the change feed and the export.
func feedRoutes() []route { return nil }
