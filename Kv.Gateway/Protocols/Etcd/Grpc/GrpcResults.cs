using Kv.Actors.Model;

namespace Kv.Gateway.Grpc;

/// <summary>Converts results of the node to results of gRPC methods.</summary>
internal static class GrpcResults
{
    /// <summary>Creates the result of a call that failed before it reached the node.</summary>
    public static Task<T> Failed<T>(KvError error) => Task.FromException<T>(ErrorMap.Exception(error));

    /// <summary>Throws an error as a status; does nothing for none.</summary>
    public static void ThrowIfError(this KvError error)
    {
        if (error != KvError.None)
        {
            throw ErrorMap.Exception(error);
        }
    }

    /// <summary>Returns the response, or throws the error as a status.</summary>
    public static T OrThrow<T>(this Outcome<T> outcome)
        where T : class => outcome.Ok ? outcome.Value : throw ErrorMap.Exception(outcome.Error);

    /// <summary>Waits for the response and returns it, or throws the error as a status.</summary>
    public static async Task<T> OrThrow<T>(this Task<Outcome<T>> answered)
        where T : class
    {
        var outcome = await answered.ConfigureAwait(false);
        return outcome.Ok ? outcome.Value : throw ErrorMap.Exception(outcome.Error);
    }
}
