package tabular

// Check reports the mistakes in the options that need no input to find.
func (o Options) Check() error { return (&Reader{options: o}).checkOptions() }
