# The business keeps its books in Berlin time.
time_zones: [Europe/Berlin]

functions:
  day_of:   {params: {time: timestamp}, expr: "date(time, 'Europe/Berlin')"}
  start_of: {params: {day: date}, expr: "day.startOfDay('Europe/Berlin')"}
