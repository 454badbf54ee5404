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

    /// <summary>Waits for the response and returns it, or fails with the error as a status.</summary>
    /// <remarks>It throws nothing itself, because an exception would be most of the cost of a refusal.</remarks>
    /// <param name="answered">The node's answer.</param>
    /// <param name="duration">Records the time until the answer; null if the caller does that.</param>
    /// <param name="started">The timestamp at which that time begins.</param>
    public static Task<T> OrThrow<T>(this Task<Outcome<T>> answered, IRequestTimer? duration = null, long started = 0)
        where T : class
    {
        var result = new Result<T>(answered, duration, started);
        if (answered.IsCompleted)
        {
            result.Complete();
        }
        else
        {
            answered.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(result.Complete);
        }

        return result.Task;
    }

    private sealed class Result<T>(Task<Outcome<T>> answered, IRequestTimer? duration, long started) : TaskCompletionSource<T>
        where T : class
    {
        public void Complete()
        {
            duration?.Record(answered.IsCompletedSuccessfully && answered.Result.Ok, started);
            if (answered.IsCanceled)
            {
                SetCanceled();
            }
            else if (answered.Exception is { } failure)
            {
                SetException(failure.InnerExceptions);
            }
            else if (answered.Result is { Ok: true } outcome)
            {
                SetResult(outcome.Value);
            }
            else
            {
                SetException(ErrorMap.Exception(answered.Result.Error));
            }
        }
    }
}
