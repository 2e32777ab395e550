package rest

// historyRoutes returns the route that trims the history.
func historyRoutes() []route { return nil }
