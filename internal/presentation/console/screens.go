package console

// screens returns the screens in the order of the navigation.
func screens() []screen {
	return []screen{
		overviewScreen(),
		recoveryScreen(),
		applicationsScreen(),
		servicesScreen(),
		storesScreen(),
		saleScreen(),
		changesScreen(),
	}
}
