// Package errorpage has the page that a browser gets from guards and gateways when its request can't be served.
package errorpage

// BrowserAccepts is in the header Accept of a browser that loads a page. Other clients also ask for text/html, as Java's does by default.
const BrowserAccepts = "application/xhtml+xml"

// ContentType is the type of HTML.
const ContentType = "text/html; charset=utf-8"

// RetryAfter is the value of the header Retry-After, in seconds.
const RetryAfter = "5"

// HTML is the page. It has no percent sign, because Envoy would read that as a command. It doesn't reload itself, because that would turn
// a form's POST into a GET.
const HTML = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Please try again</title>
<body style="font: 18px/1.5 system-ui, sans-serif; max-width: 32em; margin: 20vh auto; padding: 0 1em">
<h1>Please try again</h1>
<p>This site can't answer at the moment. Wait a few seconds, and reload the page.</p>
</html>
`
