using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>
/// The reason why a member refuses a process: it is connected to another process with the same member id. Sent to the process as the text of the refusal.
/// </summary>
/// <remarks><c>member 8211f1d0f64f3269 already runs: run 1765990512000 at http://10.0.0.2:2380, seen from 10.0.0.2</c></remarks>
/// <param name="Member">The member that both processes claim to be.</param>
/// <param name="Incarnation">The accepted incarnation; 0 if its release does not report one.</param>
/// <param name="At">The member's peer URLs, and the address that the process is seen from.</param>
public sealed partial record RunningMember(NodeId Member, ulong Incarnation, string At)
{
    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"member {Member} already runs: run {Incarnation} at {At}");

    /// <summary>Parses such a refusal from the error message of a failed connection; null if the message is about something else.</summary>
    public static RunningMember? In(string message) =>
        Form().Match(message) is { Success: true } found
        && ulong.TryParse(found.Groups[1].ValueSpan, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var member)
        && ulong.TryParse(found.Groups[2].ValueSpan, NumberStyles.None, CultureInfo.InvariantCulture, out var incarnation)
            ? new RunningMember(new NodeId(member), incarnation, found.Groups[3].Value)
            : null;

    [GeneratedRegex("member ([0-9a-f]{1,16}) already runs: run ([0-9]{1,20}) at ([^\r\n]{1,1000})", RegexOptions.CultureInvariant)]
    private static partial Regex Form();
}
