openapi: 3.0.3
info:
  description: The procedures, tables and topics of one version of the group's schema. /openapi.yaml describes all other requests.
  title: Lockstep group shop
  version: "0"
security:
  - bearerAuth: []
  - {}
paths:
  /v1/groups/shop/procedures/a_b:
    post:
      operationId: callAB
      parameters:
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ABInput'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ABOutcome'
          description: The result
        "409":
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: An abort, or rows that a transaction across groups holds.
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Call the procedure a_b
      tags:
        - procedures
  /v1/groups/shop/procedures/ab:
    post:
      operationId: callAb2
      parameters:
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Ab2Input'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Ab2Outcome'
          description: The result
        "409":
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: An abort, or rows that a transaction across groups holds.
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Call the procedure ab
      tags:
        - procedures
  /v1/groups/shop/procedures/delete:
    post:
      operationId: callDelete
      parameters:
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DeleteInput'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeleteOutcome'
          description: The result
        "409":
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: An abort, or rows that a transaction across groups holds.
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Call the procedure delete
      tags:
        - procedures
  /v1/groups/shop/procedures/open:
    post:
      operationId: callOpen
      parameters:
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/OpenInput'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/OpenOutcome'
          description: The result
        "409":
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: 'An abort, or rows that a transaction across groups holds. The schema declares these codes: empty_id, one_of_violation, overdrawn.'
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Call the procedure open
      tags:
        - procedures
  /v1/groups/shop/procedures/open_with_body:
    post:
      operationId: callOpenWithBody2
      parameters:
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/OpenWithBody2Input'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/OpenWithBody2Outcome'
          description: The result
        "409":
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: 'An abort, or rows that a transaction across groups holds. The schema declares these codes: anonymous.'
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Call the procedure open_with_body
      tags:
        - procedures
  /v1/groups/shop/tables/accounts/rows:
    get:
      operationId: listAccounts
      parameters:
        - description: Values of the leading columns of the index, or of the key (id). A whole key gives one row.
          in: query
          name: prefix
          required: false
          schema:
            items:
              type: string
            type: array
        - description: The most rows of the page
          in: query
          name: limit
          required: false
          schema:
            format: int64
            minimum: 1
            type: integer
        - description: The field next of the previous page
          in: query
          name: after
          required: false
          schema:
            type: string
        - description: Read the rows as they were at this revision
          in: query
          name: at_revision
          required: false
          schema:
            format: int64
            type: integer
        - description: 'Sort by this index instead of the key: by_balance'
          in: query
          name: index
          required: false
          schema:
            type: string
      responses:
        "200":
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/AccountsPage'
          description: The result
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Read a page of the table accounts
      tags:
        - tables
  /v1/groups/shop/topics/Orders-New:
    post:
      operationId: appendOrdersNew
      parameters:
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/OrdersNewDraft'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                additionalProperties: false
                properties:
                  appended:
                    format: int64
                    type: integer
                  duplicates:
                    format: int64
                    type: integer
                  first_offset:
                    format: int64
                    type: integer
                  id:
                    type: string
                  revision:
                    format: int64
                    type: integer
                required:
                  - appended
                  - duplicates
                  - revision
                type: object
          description: The result
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Append a message to the topic Orders-New
      tags:
        - topics
  /v1/groups/shop/topics/Orders-New/consumers/{consumer}/ack:
    post:
      operationId: ackOrdersNew
      parameters:
        - description: The consumer's name
          in: path
          name: consumer
          required: true
          schema:
            type: string
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                receipts:
                  items:
                    type: string
                  type: array
              required:
                - receipts
              type: object
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                additionalProperties: false
                properties:
                  count:
                    format: int64
                    type: integer
                  revision:
                    format: int64
                    type: integer
                required:
                  - count
                  - revision
                type: object
          description: The result
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Acknowledge messages of the topic Orders-New
      tags:
        - topics
  /v1/groups/shop/topics/Orders-New/consumers/{consumer}/receive:
    post:
      operationId: receiveOrdersNew
      parameters:
        - description: The consumer's name
          in: path
          name: consumer
          required: true
          schema:
            type: string
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                lease:
                  description: A duration, such as 90s
                  type: string
                max:
                  format: int64
                  type: integer
                wait:
                  description: A duration, such as 90s
                  type: string
              type: object
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                additionalProperties: false
                properties:
                  lease:
                    description: A duration, such as 90s
                    type: string
                  messages:
                    items:
                      $ref: '#/components/schemas/OrdersNewMessage'
                    type: array
                required:
                  - lease
                  - messages
                type: object
          description: The result
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Lease messages of the topic Orders-New
      tags:
        - topics
  /v1/groups/shop/topics/orders.new:
    post:
      operationId: appendOrdersNew2
      parameters:
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/OrdersNew2Draft'
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                additionalProperties: false
                properties:
                  appended:
                    format: int64
                    type: integer
                  duplicates:
                    format: int64
                    type: integer
                  first_offset:
                    format: int64
                    type: integer
                  id:
                    type: string
                  revision:
                    format: int64
                    type: integer
                required:
                  - appended
                  - duplicates
                  - revision
                type: object
          description: The result
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Append a message to the topic orders.new
      tags:
        - topics
  /v1/groups/shop/topics/orders.new/consumers/{consumer}/ack:
    post:
      operationId: ackOrdersNew2
      parameters:
        - description: The consumer's name
          in: path
          name: consumer
          required: true
          schema:
            type: string
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                receipts:
                  items:
                    type: string
                  type: array
              required:
                - receipts
              type: object
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                additionalProperties: false
                properties:
                  count:
                    format: int64
                    type: integer
                  revision:
                    format: int64
                    type: integer
                required:
                  - count
                  - revision
                type: object
          description: The result
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Acknowledge messages of the topic orders.new
      tags:
        - topics
  /v1/groups/shop/topics/orders.new/consumers/{consumer}/receive:
    post:
      operationId: receiveOrdersNew2
      parameters:
        - description: The consumer's name
          in: path
          name: consumer
          required: true
          schema:
            type: string
        - description: The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.
          in: header
          name: Idempotency-Key
          required: false
          schema:
            type: string
      requestBody:
        content:
          application/json:
            schema:
              additionalProperties: false
              properties:
                lease:
                  description: A duration, such as 90s
                  type: string
                max:
                  format: int64
                  type: integer
                wait:
                  description: A duration, such as 90s
                  type: string
              type: object
        required: true
      responses:
        "200":
          content:
            application/json:
              schema:
                additionalProperties: false
                properties:
                  lease:
                    description: A duration, such as 90s
                    type: string
                  messages:
                    items:
                      $ref: '#/components/schemas/OrdersNew2Message'
                    type: array
                required:
                  - lease
                  - messages
                type: object
          description: The result
        default:
          content:
            application/problem+json:
              schema:
                $ref: '#/components/schemas/Problem'
          description: A refusal
      summary: Lease messages of the topic orders.new
      tags:
        - topics
components:
  securitySchemes:
    bearerAuth:
      scheme: bearer
      type: http
  schemas:
    ABInput:
      additionalProperties: false
      properties:
        a__b:
          $ref: '#/components/schemas/Uint64'
        a_b:
          allOf:
            - $ref: '#/components/schemas/Int64'
          x-go-name: AB2
        any:
          description: Any JSON value
          nullable: true
        at:
          format: date-time
          type: string
        class:
          format: double
          type: number
        default:
          format: byte
          type: string
        items:
          items:
            additionalProperties: false
            properties:
              "n":
                $ref: '#/components/schemas/Int64'
              tags:
                items:
                  type: string
                nullable: true
                type: array
            required:
              - "n"
            type: object
          type: array
        ttl:
          description: A duration, such as 90s
          type: string
        type:
          type: boolean
      required:
        - a__b
        - a_b
        - any
        - at
        - class
        - default
        - items
        - ttl
        - type
      type: object
    ABOutcome:
      additionalProperties: false
      properties:
        group:
          type: string
        id:
          type: string
        result:
          additionalProperties: false
          properties:
            2nd:
              items:
                additionalProperties: false
                properties:
                  at:
                    format: date-time
                    type: string
                required:
                  - at
                type: object
              type: array
            Sum:
              format: double
              type: number
            by:
              additionalProperties:
                $ref: '#/components/schemas/Uint64'
              type: object
            sum:
              allOf:
                - $ref: '#/components/schemas/Int64'
              x-go-name: Sum2
          required:
            - 2nd
            - Sum
            - by
            - sum
          type: object
        revision:
          format: int64
          type: integer
        status:
          description: Always committed
          type: string
        time:
          format: date-time
          type: string
      required:
        - group
        - id
        - result
        - revision
        - status
        - time
      type: object
    Ab2Input:
      additionalProperties: false
      properties: {}
      type: object
    Ab2Outcome:
      additionalProperties: false
      properties:
        group:
          type: string
        id:
          type: string
        result:
          additionalProperties: true
          type: object
        revision:
          format: int64
          type: integer
        status:
          description: Always committed
          type: string
        time:
          format: date-time
          type: string
      required:
        - group
        - id
        - result
        - revision
        - status
        - time
      type: object
    AccountsPage:
      additionalProperties: false
      properties:
        next:
          type: string
        revision:
          format: int64
          type: integer
        rows:
          items:
            $ref: '#/components/schemas/AccountsRow'
          type: array
      required:
        - revision
        - rows
      type: object
    AccountsRow:
      additionalProperties: false
      properties:
        _revision:
          allOf:
            - $ref: '#/components/schemas/Int64'
          x-go-name: Revision2
        balance:
          $ref: '#/components/schemas/Int64'
        id:
          type: string
        kind:
          enum:
            - savings
            - "null"
            - null
          nullable: true
          type: string
        limit:
          description: An exact decimal, such as 19.90
          nullable: true
          pattern: ^-?[0-9]+(\.[0-9]+)?$
          type: string
        note:
          description: Any JSON value
          nullable: true
        revision:
          allOf:
            - $ref: '#/components/schemas/Uint64'
          nullable: true
        since:
          format: date
          nullable: true
          type: string
      required:
        - _revision
        - balance
        - id
        - kind
        - limit
        - note
        - revision
        - since
      type: object
    DeleteInput:
      additionalProperties: false
      properties:
        id:
          type: string
      required:
        - id
      type: object
    DeleteOutcome:
      additionalProperties: false
      properties:
        group:
          type: string
        id:
          type: string
        result:
          description: Always null
          nullable: true
        revision:
          format: int64
          type: integer
        status:
          description: Always committed
          type: string
        time:
          format: date-time
          type: string
      required:
        - group
        - id
        - result
        - revision
        - status
        - time
      type: object
    Int64:
      description: A signed integer of 64 bits. Answers have a string beyond ±(2^53-1). Requests may always have one.
      oneOf:
        - format: int64
          type: integer
        - pattern: ^-?[0-9]+$
          type: string
      x-go-type: json.Number
    OpenAbortCode:
      description: The codes that the schema declares for open. Built-in codes, such as not_found, occur too.
      enum:
        - empty_id
        - one_of_violation
        - overdrawn
      type: string
    OpenInput:
      additionalProperties: false
      properties:
        balance:
          allOf:
            - $ref: '#/components/schemas/Int64'
          nullable: true
        id:
          type: string
      required:
        - id
      type: object
    OpenOutcome:
      additionalProperties: false
      properties:
        group:
          type: string
        id:
          type: string
        result:
          $ref: '#/components/schemas/AccountsRow'
        revision:
          format: int64
          type: integer
        status:
          description: Always committed
          type: string
        time:
          format: date-time
          type: string
      required:
        - group
        - id
        - result
        - revision
        - status
        - time
      type: object
    OpenWithBody2AbortCode:
      description: The codes that the schema declares for open_with_body. Built-in codes, such as not_found, occur too.
      enum:
        - anonymous
      type: string
    OpenWithBody2Input:
      additionalProperties: false
      properties: {}
      type: object
    OpenWithBody2Outcome:
      additionalProperties: false
      properties:
        group:
          type: string
        id:
          type: string
        result:
          description: Always null
          nullable: true
        revision:
          format: int64
          type: integer
        status:
          description: Always committed
          type: string
        time:
          format: date-time
          type: string
      required:
        - group
        - id
        - result
        - revision
        - status
        - time
      type: object
    OrdersNew2Draft:
      additionalProperties: false
      properties:
        delay:
          description: A duration, such as 90s
          type: string
        id:
          type: string
        key:
          type: string
        value:
          additionalProperties: false
          properties:
            id:
              $ref: '#/components/schemas/Int64'
            note:
              nullable: true
              type: string
          required:
            - id
          type: object
      required:
        - value
      type: object
    OrdersNew2Message:
      additionalProperties: false
      properties:
        attempt:
          format: int64
          type: integer
        dead:
          additionalProperties: false
          properties:
            attempts:
              format: int64
              type: integer
            consumer:
              type: string
            reason:
              type: string
            topic:
              type: string
          required:
            - attempts
            - consumer
            - reason
            - topic
          type: object
        id:
          type: string
        key:
          type: string
        offset:
          format: int64
          type: integer
        receipt:
          type: string
        revision:
          format: int64
          type: integer
        time:
          format: date-time
          type: string
        value:
          additionalProperties: false
          properties:
            id:
              $ref: '#/components/schemas/Int64'
            note:
              nullable: true
              type: string
          required:
            - id
            - note
          type: object
      required:
        - attempt
        - id
        - offset
        - receipt
        - revision
        - time
        - value
      type: object
    OrdersNewDraft:
      additionalProperties: false
      properties:
        delay:
          description: A duration, such as 90s
          type: string
        id:
          type: string
        key:
          type: string
        value:
          description: Any JSON value
          nullable: true
      required:
        - value
      type: object
    OrdersNewMessage:
      additionalProperties: false
      properties:
        attempt:
          format: int64
          type: integer
        dead:
          additionalProperties: false
          properties:
            attempts:
              format: int64
              type: integer
            consumer:
              type: string
            reason:
              type: string
            topic:
              type: string
          required:
            - attempts
            - consumer
            - reason
            - topic
          type: object
        id:
          type: string
        key:
          type: string
        offset:
          format: int64
          type: integer
        receipt:
          type: string
        revision:
          format: int64
          type: integer
        time:
          format: date-time
          type: string
        value:
          description: Any JSON value
          nullable: true
      required:
        - attempt
        - id
        - offset
        - receipt
        - revision
        - time
        - value
      type: object
    Problem:
      additionalProperties: true
      description: Why a request was refused or aborted (RFC 9457), and what is known of its effect.
      properties:
        code:
          description: 'For programs: a server code, or the code of an abort'
          type: string
        detail:
          description: For people; it may change
          type: string
        errors:
          description: Places in the input
          items:
            additionalProperties: false
            properties:
              detail:
                type: string
              pointer:
                type: string
              snippet:
                type: string
            required:
              - pointer
              - detail
            type: object
          type: array
        group:
          type: string
        id:
          description: The transaction id
          type: string
        outcome:
          enum:
            - not_applied
            - applied
            - unknown
          type: string
        receipts:
          description: Those whose leases were lost
          items:
            type: string
          type: array
        retry_after_ms:
          format: int64
          type: integer
        retryable:
          type: boolean
        revision:
          format: int64
          type: integer
        status:
          format: int64
          type: integer
        step:
          description: The step that aborted
          type: string
        title:
          type: string
        type:
          type: string
      required:
        - type
        - title
        - status
        - code
        - outcome
        - retryable
      type: object
    Uint64:
      description: An unsigned integer of 64 bits. Answers have a string beyond 2^53-1. Requests may always have one.
      oneOf:
        - format: int64
          minimum: 0
          type: integer
        - pattern: ^[0-9]+$
          type: string
      x-go-type: json.Number
