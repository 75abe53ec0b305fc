package render

import (
	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"pentad.dev/pentad/internal/foundation/errorpage"
)

// gatewayReplies changes the responses that a gateway makes itself. A browser gets a page if a later attempt may succeed. Envoy applies
// only the first mapper that matches.
func gatewayReplies() *hcmv3.LocalReplyConfig {
	browser := &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_HeaderFilter{HeaderFilter: &accesslogv3.HeaderFilter{
		Header: &routev3.HeaderMatcher{Name: "accept", HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{
			StringMatch: &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Contains{Contains: errorpage.BrowserAccepts}},
		}},
	}}}
	passing := whenTrue("response.code in [409, 502, 503, 504]")

	page := &hcmv3.ResponseMapper{
		Filter: &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_AndFilter{
			AndFilter: &accesslogv3.AndFilter{Filters: []*accesslogv3.AccessLogFilter{browser, passing}},
		}},
		BodyFormatOverride: &corev3.SubstitutionFormatString{
			Format:      &corev3.SubstitutionFormatString_TextFormatSource{TextFormatSource: inline(errorpage.HTML)},
			ContentType: errorpage.ContentType,
		},
		HeadersToAdd: []*corev3.HeaderValueOption{
			{Header: &corev3.HeaderValue{Key: "retry-after", Value: errorpage.RetryAfter}, AppendAction: overwrite},
		},
	}
	return &hcmv3.LocalReplyConfig{Mappers: append([]*hcmv3.ResponseMapper{page}, unknownHost().GetMappers()...)}
}
