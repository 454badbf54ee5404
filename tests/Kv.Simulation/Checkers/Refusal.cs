namespace Kv.Simulation.Checkers;

/// <summary>Checks whether the message of a member that refuses to start helps an operator.</summary>
internal static class Refusal
{
    /// <summary>Whether an error in a member's log tells an operator that acknowledged writes may be gone, or that members have different histories.</summary>
    /// <param name="error">The line.</param>
    public static bool TellsOfLoss(string error) =>
        error.Contains("may be gone", StringComparison.Ordinal) || error.Contains("history has diverged", StringComparison.Ordinal)
        || error.Contains("acknowledged writes that are missing here", StringComparison.Ordinal);

    /// <summary>Whether a message says what to do if the other members have lost the entry that gave this member its id.</summary>
    /// <param name="message">What it says.</param>
    public static bool CoversForgottenId(string message) => message.Contains("etcdctl member list", StringComparison.Ordinal);

    /// <summary>Whether a message is one line that names the problem with the member's data and the commands that fix it.</summary>
    /// <param name="message">What it says.</param>
    public static bool IsClear(string message) =>
        !message.Contains('\n', StringComparison.Ordinal)
        && message.Contains("etcdctl member add ", StringComparison.Ordinal) && message.Contains("--initial-cluster-state=existing", StringComparison.Ordinal);
}
