file:
  anyOf: [{is: schema}, {is: schema_tests}, {is: role}, {is: policy}, {is: policy_tests}]

names: {type: array, items: {type: string}}
# Test files take any scalar as text.
text: {type: [string, number, boolean]}
