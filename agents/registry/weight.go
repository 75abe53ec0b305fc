package registry

import (
	"fmt"
	"math"
	"strconv"

	"pentad.dev/pentad/federation/model/modelpb"
)

// SetWeight sets the weight that a registry holds as a decimal number, rounded up. A weight of 0 or less means no calls, so it makes a
// ready instance DRAINING (rule 5).
func (i *Instance) SetWeight(text string) error {
	weight, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(weight) || weight > math.MaxUint32 {
		return fmt.Errorf("the weight %.40q is not a number up to %d", text, uint32(math.MaxUint32))
	}
	i.Weight = uint32(math.Ceil(max(weight, 0)))
	if i.Weight == 0 && i.State == modelpb.EndpointState_ENDPOINT_STATE_READY {
		i.State = modelpb.EndpointState_ENDPOINT_STATE_DRAINING
	}
	return nil
}
