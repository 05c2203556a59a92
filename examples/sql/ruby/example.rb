# Charges an order once, with ActiveRecord. See ../README.md.

require 'active_record'
require 'json'
require 'net/http'
require 'securerandom'

# @return [Hash] the status, headers and body to send
def checkout(db, user, key, order_id)
  request = JSON.generate(order_id: order_id)
  # The UUID must come from Ruby. It keeps the query cache from handing out the same ticket twice.
  claim = db.select_one(bind("CALL guard.start(?, ?, 'POST /charges', ?, ?, p_note => ?)",
                             user.to_s, key, request, SecureRandom.uuid, request))
  return claim unless claim['ticket']

  charge = call_provider(order_id, claim['downstream_key'])
  db.transaction do
    response = db.select_one(bind('SELECT * FROM guard.finish(?, 201, ?)', claim['ticket'], charge))
    db.execute(bind('INSERT INTO orders VALUES (?, ?)', order_id, charge))
    response
  end
end

# @return [String] the statement with its values quoted
def bind(*statement_and_values)
  ActiveRecord::Base.sanitize_sql_array(statement_and_values)
end

# @return [String] the charge, as JSON
def call_provider(order_id, key)
  url = URI("#{ENV.fetch('PROVIDER')}/charges?#{URI.encode_www_form(order: order_id, key: key)}")
  options = { use_ssl: url.scheme == 'https', read_timeout: Float(ENV.fetch('TIMEOUT', 30)) }
  response = Net::HTTP.start(url.host, url.port, options) { |http| http.post(url.request_uri, '') }
  response.value # raises unless the status is 2xx
  response.body.force_encoding('UTF-8').strip
end

ActiveRecord::Base.establish_connection(adapter: 'postgresql')
db = ActiveRecord::Base.connection
db.cache do # as in every request and job of Rails
  2.times { puts checkout(db, 'user-17', ENV.fetch('KEY'), ENV.fetch('ORDER')).values_at('status', 'body').join(' ') }
end
