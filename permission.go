package dems

// Permission says who may request an operation. The zero Permission allows nobody.
type Permission uint8

// The permissions.
const (
	CustomerOrManager Permission = iota + 1 // the customer that the operation names, any manager, or any shop
	AnyManager
	ManagerOfCity // of the event's city
	ManagerOrShop
	DoorOfCity   // a door or a manager of the event's city
	TicketHolder // the customer who has the ticket, any manager, or any shop
)

var permissionNames = []string{
	"nobody", "the customer, or any manager or shop", "any manager", "a manager of the event's city",
	"any manager or shop", "a door or a manager of the event's city", "the ticket's customer, or any manager or shop",
}

// String returns the permission in words.
func (p Permission) String() string { return NameOf(permissionNames, p) }

// Permit checks role, city and customer, as far as the command alone decides. It refuses whatever no
// permission allows.
func (c *Command) Permit() Code {
	by := c.By
	forAll := by.IsManager() || by.IsShop()
	if c.FromOrder != nil && !forAll {
		return ForbiddenRole
	}
	for flag := range c.Op.description().ofManagers.All() {
		if *c.Field(flag).(*bool) && !by.IsManager() {
			return ForbiddenRole
		}
	}

	switch c.Op.description().Permission {
	case CustomerOrManager:
		if by.IsCustomer() && by != c.Customer {
			return ForbiddenCustomer
		}
		return codeOfRole(forAll || by.IsCustomer())
	case TicketHolder:
		return codeOfRole(forAll || by.IsCustomer())
	case AnyManager:
		return codeOfRole(by.IsManager())
	case ManagerOrShop:
		return codeOfRole(forAll)
	case ManagerOfCity:
		return c.codeOfCity(by.IsManager())
	case DoorOfCity:
		isScanningDoor := by.IsDoor() && !c.isScanWithoutCode()
		return c.codeOfCity(by.IsManager() || isScanningDoor)
	}
	return ForbiddenRole
}

func codeOfRole(allowed bool) Code {
	if !allowed {
		return ForbiddenRole
	}
	return OK
}

func (c *Command) codeOfCity(hasRole bool) Code {
	city := c.Event.ID.City
	if c.Op.Parameters().Has(ParamPlanID) {
		city = c.plan().ID.City()
	}

	if hasRole && c.By.City != city {
		return ForbiddenCity
	}
	return codeOfRole(hasRole)
}

// isScanWithoutCode reports whether the command checks in or out by number, or all at once.
func (c *Command) isScanWithoutCode() bool {
	return c.Op.Parameters().Has(ParamCode) && (c.Ticket != 0 || c.All)
}
