using System.Net;

namespace Kv.Gateway;

/// <summary>Adds the requests of an HTTP API to the web UI's <see cref="CallSamples"/>.</summary>
internal static class HttpSamples
{
    /// <summary>Notes the user that the API has authenticated.</summary>
    public static void LoggedIn(HttpContext http, string user) => http.Items[typeof(HttpSamples)] = user;

    /// <summary>Wraps the API's handler.</summary>
    /// <param name="protocol">The API's name in the web UI.</param>
    /// <param name="waitParameter">The query parameter that makes a read wait for a change.</param>
    public static RequestDelegate Sampled(this ProtocolContext context, string protocol, string waitParameter, RequestDelegate handler)
    {
        if (context.Samples is not { } samples)
        {
            return handler;
        }

        return async http =>
        {
            var started = context.Clock.GetTimestamp();
            await handler(http).ConfigureAwait(false);
            var isWrite = !HttpMethods.IsGet(http.Request.Method) && !HttpMethods.IsHead(http.Request.Method);
            if (samples.Count(isWrite, started))
            {
                TimeSpan? took = http.Request.Query.ContainsKey(waitParameter) ? null : context.Clock.GetElapsedTime(started);
                Add(samples, http, protocol, isWrite, took);
            }
        };
    }

    private static void Add(CallSamples samples, HttpContext http, string protocol, bool isWrite, TimeSpan? took)
    {
        var remote = http.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, http.Connection.RemotePort) : null;
        var method = isWrite ? $"{protocol}/Write" : $"{protocol}/Read";
        var agent = $"{protocol} {http.Request.Headers.UserAgent}".TrimEnd();
        samples.Add(new SampledCall(method, isWrite, !isWrite, remote, agent, took), () => http.Items[typeof(HttpSamples)] as string);
    }
}
