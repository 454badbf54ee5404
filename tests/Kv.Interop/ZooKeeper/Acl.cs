using System.Security.Cryptography;
using System.Text;

namespace Kv.Interop.ZooKeeper;

/// <summary>An entry of a node's ACL.</summary>
/// <param name="Rights">The sum of 1 (read), 2 (write), 4 (create), 8 (delete) and 16 (admin).</param>
internal sealed record Acl(int Rights, string? Scheme, string? Id)
{
    public const int All = 31;

    /// <summary>All rights for everybody.</summary>
    public static Acl[] Open => [new(All, "world", "anyone")];

    /// <summary>Returns the <c>digest</c> id for <c>user:password</c>.</summary>
#pragma warning disable CA5350 // The protocol prescribes SHA-1.
    public static string Digest(string login) => $"{login.Split(':')[0]}:{Convert.ToBase64String(SHA1.HashData(Encoding.UTF8.GetBytes(login)))}";
#pragma warning restore CA5350

    public override string ToString() => $"{Rights} {Wire.Show(Scheme)} {Wire.Show(Id)}";
}
