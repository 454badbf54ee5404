using Kv.Actors.Adapters.Shared;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Turns the adapter's error values into a <see cref="ConsulRefusal"/>, which ends the request.</summary>
internal static class AdapterResults
{
    /// <summary>Returns the value of a result.</summary>
    /// <exception cref="ConsulRefusal">The result is an error.</exception>
    public static T OrRefuse<T>(this AdapterResult<T> result)
        where T : notnull => result.Ok ? result.Value : throw ConsulRefusal.Of(result.Error);

    /// <summary>Waits for an operation, and returns the given response if the operation succeeds.</summary>
    /// <exception cref="ConsulRefusal">The operation failed.</exception>
    public static async Task<ConsulAnswer> AnswerAsync(this Task<AdapterError?> operation, ConsulAnswer success) =>
        await operation.ConfigureAwait(false) is { } error ? throw ConsulRefusal.Of(error) : success;
}
