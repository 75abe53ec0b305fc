package route

// HeaderImportance carries the importance of a request, from 1 (most important) to 4. A request without exactly one valid value has
// importance 1.
const HeaderImportance = "x-pentad-importance"
