# The components that the descriptions of all groups share.
securitySchemes:
  bearerAuth: {type: http, scheme: bearer}
schemas:
  Int64:
    description: A signed integer of 64 bits. Answers have a string beyond ±(2^53-1). Requests may always have one.
    oneOf: [{type: integer, format: int64}, {type: string, pattern: '^-?[0-9]+$'}]
    # json.Number reads both forms. Otherwise oapi-codegen makes callers try each variant.
    x-go-type: json.Number
  Uint64:
    description: An unsigned integer of 64 bits. Answers have a string beyond 2^53-1. Requests may always have one.
    oneOf: [{type: integer, format: int64, minimum: 0}, {type: string, pattern: '^[0-9]+$'}]
    x-go-type: json.Number
  Problem:
    type: object
    description: Why a request was refused or aborted (RFC 9457), and what is known of its effect.
    required: [type, title, status, code, outcome, retryable]
    additionalProperties: true
    properties:
      type: {type: string}
      title: {type: string}
      status: {type: integer, format: int64}
      detail: {type: string, description: For people; it may change}
      code: {type: string, description: 'For programs: a server code, or the code of an abort'}
      outcome: {type: string, enum: [not_applied, applied, unknown]}
      retryable: {type: boolean}
      retry_after_ms: {type: integer, format: int64}
      id: {type: string, description: The transaction id}
      group: {type: string}
      revision: {type: integer, format: int64}
      step: {type: string, description: The step that aborted}
      receipts: {type: array, items: {type: string}, description: Those whose leases were lost}
      errors:
        type: array
        description: Places in the input
        items:
          type: object
          required: [pointer, detail]
          additionalProperties: false
          properties: {pointer: {type: string}, detail: {type: string}, snippet: {type: string}}
