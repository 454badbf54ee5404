using System.Text.Json;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Gateway.Config;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Writes the <c>Definition</c> of a check in the catalog, in Consul's order and without empty fields.</summary>
internal static class ExternalCheckWriter
{
    /// <summary>Removes the headers and the body, and hides the URL's credentials and query.</summary>
    public static ExternalCheck WithoutCredentials(ExternalCheck check) =>
        check with { Header = null, Body = null, Http = check.Http is { } url ? CheckUrl.Redact(url) : null };

    /// <summary>Writes the fields into an open object.</summary>
    public static void WriteFields(Utf8JsonWriter json, ExternalCheck check)
    {
        Time("Interval", check.Interval);
        Time("Timeout", check.Timeout);
        Time("DeregisterCriticalServiceAfter", check.DeregisterAfter);
        Text("HTTP", check.Http);
        Text("TLSServerName", check.ServerName);
        Flag("TLSSkipVerify", check.SkipVerify);
        if (check.Header is { } headers)
        {
            json.WriteStartObject("Header");
            foreach (var (name, values) in headers.OrderBy(static header => header.Key, StringComparer.Ordinal))
            {
                json.WriteStartArray(name);
                Array.ForEach(values ?? [], json.WriteStringValue);            // a record from etcd's API may have null here
                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        Text("Method", check.Method);
        Text("Body", check.Body);
        Text("TCP", check.Tcp);
        Flag("TCPUseTLS", check.TcpUseTls);
        Text("UDP", check.Udp);
        Text("OSService", check.OSService);
        Text("GRPC", check.Grpc);
        Flag("GRPCUseTLS", check.GrpcUseTls);

        void Time(string name, TimeSpan time) => Text(name, time > TimeSpan.Zero ? GoDuration.Format(time) : null);

        void Text(string name, string? text)
        {
            if (text is not null)
            {
                json.WriteString(name, text);
            }
        }

        void Flag(string name, bool isSet)
        {
            if (isSet)
            {
                json.WriteBoolean(name, true);
            }
        }
    }
}
