package client

import "pentad.dev/pentad/crds/v1alpha1"

// Tenants returns the client for Tenants.
func (c *Client) Tenants() Resource[*v1alpha1.Tenant, *v1alpha1.TenantList] {
	return resourceOf[*v1alpha1.Tenant, *v1alpha1.TenantList](c, v1alpha1.KindTenant)
}

// ChangeFreezes returns the client for ChangeFreezes.
func (c *Client) ChangeFreezes() Resource[*v1alpha1.ChangeFreeze, *v1alpha1.ChangeFreezeList] {
	return resourceOf[*v1alpha1.ChangeFreeze, *v1alpha1.ChangeFreezeList](c, v1alpha1.KindChangeFreeze)
}
